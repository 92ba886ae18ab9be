#!/usr/bin/env bash
# Imitates Hadoop's sbin/hadoop-daemons.sh, which runs hadoop-daemon.sh on several hosts at the same time. As in Hadoop,
# no variable reaches the hosts, and their exit statuses are ignored.
#   hadoop-daemons.sh --hostnames 'HOST...' start|stop DAEMON
sbin="$(dirname "$(realpath "$0")")"
[ "$1" = --hostnames ] || { echo "usage: hadoop-daemons.sh --hostnames 'HOST...' start|stop DAEMON" >&2; exit 1; }
for host in $2; do
  # shellcheck disable=SC2029
  ssh -n "$host" "$sbin/hadoop-daemon.sh --config ${HADOOP_CONF_DIR:-${sbin%/*}/etc/hadoop} ${*:3}" 2>&1 | sed "s/^/$host: /" &
done
wait
