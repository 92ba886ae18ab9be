# The hadoop-env.sh of the quickstart's hosts.
# shellcheck shell=bash disable=SC2154
host_files="$(dirname "$HADOOP_CONF_DIR")/$QUICKSTART_HOST"
export HADOOP_PID_DIR="$host_files" HADOOP_LOG_DIR="$host_files" HADOOP_IDENT_STRING=root

if [ -n "${startStop:-}" ]; then
  # The test harness sets this variable if it wants to own the process.
  if [ -n "${PRINT_DAEMON_REQUEST:-}" ]; then echo "$startStop $command"; exit; fi
  # The harness starts daemons too, and names their files PROCESS.pid and PROCESS.log.
  # An existing PID file may be the shim's.
  [ -f "$host_files/hadoop-root-$command.pid" ] || ln -sf "$command.pid" "$host_files/hadoop-root-$command.pid"
  ln -sf "$command.log" "$host_files/hadoop-root-$command-$HOSTNAME.log"
elif [ ! -e "$host_files/java" ]; then
  # A host starts Hadoop's daemons if it has the file `java`, and otherwise the Rust daemons.
  case "$1" in
    zkfc) exec zkfc-rs "${@:2}" ;;
    journalnode) exec journalnode "${@:2}" ;;
  esac
fi
