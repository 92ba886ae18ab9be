#!/usr/bin/env bash
# Restores an archive into a temporary directory, and checks that a NameNode can load the result.
#   rehearse-restore.sh PLACE [OPTION...]      the options are those of `journalnode restore`, such as --to-time
# Exits with 0 if the NameNode has loaded the namespace, and otherwise with 1. The copy is always deleted.
# LOAD_TIMEOUT limits the time that the NameNode may take; the default is 2h.
# The rehearsal also fails if the archive ends more than MAX_AGE_HOURS ago; the default is 24.
set -euo pipefail
umask 077

# Runs in a network namespace that has only a loopback interface, so neither the cluster nor other local users can
# reach the NameNode.
if [ "${1:-}" = --isolated ]; then
  work="$2"
  ip link set lo up
  hostname localhost
  export HADOOP_CONF_DIR="$work/conf" HADOOP_LOG_DIR="$work" HADOOP_PID_DIR="$work"
  # With this variable, Hadoop 3 would start the NameNode through su, and so with the cluster's site files.
  unset HDFS_NAMENODE_USER
  directory="$(hdfs getconf -confKey dfs.namenode.name.dir)"
  if [ "$directory" != "file://$work/name" ]; then
    echo "$(command -v hdfs) ignores HADOOP_CONF_DIR, so no NameNode was started. Put Hadoop's own bin first in PATH." >&2
    exit 1
  fi
  hdfs namenode "${@:3}" >"$work/namenode.log" 2>&1 &
  namenode=$!
  trap '{ kill -KILL $namenode || true; wait; } 2>/dev/null' EXIT
  # Counting a large namespace can take longer than the default timeout of Hadoop 3.4.
  until hdfs dfs -D ipc.client.ping=true -D ipc.client.rpc-timeout.ms=0 -count / '/restore-in-progress-*' \
    >"$work/count" 2>"$work/client.log"; do
    if ! kill -0 $namenode 2>/dev/null; then exit 1; fi
    sleep 2
  done
  hdfs dfsadmin -safemode get | grep 'Safe mode is ON'
  awk 'NR == 1 { directories = $1; files = $2 + 1 }
    END { print "The NameNode has loaded " directories " directories and " files - NR " files." }' "$work/count"
  exit
fi

if [[ "${1:--}" == -* ]]; then
  sed -n '2,6s/^# //p' "$0" >&2
  exit 1
fi

finish() {
  local status=$?
  trap '' HUP INT TERM PIPE
  [ -z "${isolated:-}" ] || kill -KILL -- "-$isolated" 2>/dev/null || true
  [ $status -eq 0 ] || tail -n 30 "$work"/*.log >&2 2>/dev/null || true
  rm -rf "$work"
  [ $status -eq 0 ] || { echo "The rehearsal has FAILED." >&2 || true; exit 1; }
}

work="$(mktemp -d "${TMPDIR:-/var/tmp}/rehearse-restore.XXXXXX")" || exit 1
trap finish EXIT
trap 'exit 1' HUP INT TERM PIPE
mkdir "$work/conf"
journalnode restore --from "$@" --into "$work/name" --json >"$work/result.json"

site_file() {
  printf '<configuration>\n'
  printf '  <property><name>%s</name><value>%s</value></property>\n' "$@"
  printf '</configuration>\n'
}
site_file fs.defaultFS hdfs://localhost:8020 hadoop.tmp.dir "$work/tmp" >"$work/conf/core-site.xml"
site_file dfs.namenode.name.dir "file://$work/name" dfs.namenode.http-address localhost:9870 >"$work/conf/hdfs-site.xml"

printf 'log4j.%s\n' rootLogger=WARN,console appender.console=org.apache.log4j.ConsoleAppender \
  appender.console.target=System.err appender.console.layout=org.apache.log4j.SimpleLayout >"$work/conf/log4j.properties"

arguments=(-regular)
if grep -q '"is_rolling_upgrade":true' "$work/result.json"; then arguments=(-rollingUpgrade started); fi
namespaces=(--net --uts)
if [ "$(id -u)" -ne 0 ]; then namespaces+=(--map-root-user); fi
# timeout gives its children a process group of their own.
PATH="$PATH:/usr/sbin:/sbin" timeout "${LOAD_TIMEOUT:-2h}" unshare "${namespaces[@]}" bash "$0" --isolated "$work" "${arguments[@]}" &
isolated=$!
wait $isolated
end_ms="$(sed -n 's/.*"archive_end_ms":\([0-9]*\).*/\1/p' "$work/result.json")"
hours=$((($(date +%s) - ${end_ms:-0} / 1000) / 3600))
if [ "$hours" -ge "${MAX_AGE_HOURS:-24}" ]; then
  rm -f "$work"/*.log
  echo "The archive ends $hours hours ago, so a restore would lose all later changes. Check that the archiver is running." >&2
  exit 1
fi
echo "The rehearsal has succeeded."
