#!/usr/bin/env bash
# Imitates Hadoop's sbin/hadoop-daemon.sh. As in Hadoop, `start` returns before the port is open.
#   hadoop-daemon.sh [--config DIR] start|stop DAEMON
#   hadoop-daemon.sh [--config DIR] status DAEMON      only in Hadoop 3
home="$(dirname "$(dirname "$(realpath "$0")")")"
export HADOOP_CONF_DIR="${HADOOP_CONF_DIR:-$home/etc/hadoop}"
if [ "$1" = --config ]; then HADOOP_CONF_DIR="$2"; shift 2; fi
read_hadoop_env() {
  # shellcheck source=/dev/null
  [ ! -f "$HADOOP_CONF_DIR/hadoop-env.sh" ] || . "$HADOOP_CONF_DIR/hadoop-env.sh"
}
if compgen -G "$home/lib/hadoop-hdfs-2.*" >/dev/null; then
  # Hadoop 2 does not set HADOOP_HOME, and reads hadoop-env.sh both before and after it has parsed the arguments.
  export HADOOP_PREFIX="$home"
  verbs='start|stop'
  read_hadoop_env
else
  export HADOOP_HOME="$home"
  verbs='start|stop|status'
fi
# These are Hadoop 2's variable names, on which hdfs-commands.sh relies.
startStop="$1" command="$2"
shift 2
if [[ ! "$startStop" =~ ^($verbs)$ || -z "$command" ]]; then
  echo "usage: hadoop-daemon.sh [--config DIR] $verbs DAEMON" >&2
  exit 1
fi
if [[ "$verbs" != *status || -z "$HADOOP_ENV_PROCESSED" ]]; then read_hadoop_env "$@"; fi
: "${HADOOP_IDENT_STRING:=$USER}" "${HADOOP_LOG_DIR:=$home/logs}" "${HADOOP_STOP_TIMEOUT:=5}"
if [[ "$verbs" == *status ]]; then
  # shellcheck disable=SC2034
  HADOOP_DAEMON_MODE="$startStop"
  for profile in "$HADOOP_CONF_DIR"/shellprofile.d/*.sh; do
    # shellcheck source=/dev/null
    [ ! -f "$profile" ] || . "$profile"
  done
  if declare -F "hdfs_subcommand_$command" >/dev/null; then "hdfs_subcommand_$command" "$@"; fi
else
  export HADOOP_IDENT_STRING HADOOP_LOG_DIR
fi
export HADOOP_ROOT_LOGGER=INFO,console
pid_file="${HADOOP_PID_DIR:-/tmp}/hadoop-$HADOOP_IDENT_STRING-$command.pid"
log="$HADOOP_LOG_DIR/hadoop-$HADOOP_IDENT_STRING-$command-$HOSTNAME.log"
pid="$(cat "$pid_file" 2>/dev/null)"

case "$startStop" in
  start)
    if kill -0 "$pid" 2>/dev/null; then echo "$command running as process $pid. Stop it first."; exit 1; fi
    echo "starting $command, logging to $log"
    cd "$home" || exit
    nohup "$home/bin/hdfs" --config "$HADOOP_CONF_DIR" "$command" "$@" >>"$log" 2>&1 </dev/null &
    echo $! >"$pid_file" ;;
  stop)
    if kill "$pid" 2>/dev/null; then
      echo "stopping $command"
      timeout "$HADOOP_STOP_TIMEOUT" tail --pid "$pid" -s 0.1 -f /dev/null || kill -9 "$pid"
    else
      echo "no $command to stop"
    fi
    rm -f "$pid_file" ;;
  status)
    if ! kill -0 "$pid" 2>/dev/null; then echo "$command is stopped"; exit 3; fi
    echo "$command is running as process $pid" ;;
esac
