#!/bin/sh
# A minimal version of Hadoop's `hdfs` command, including
# `hdfs --daemon start|stop|status namenode|datanode|zkfc|journalnode`.
# It runs on the host `client`, unless it is called through bin/HOST.
here=$(cd "$(dirname "$0")/.." && pwd)
[ -n "${QUICKSTART_HOST:-}" ] || exec "$here/bin/client" "$0" "$@"
files="$here/$QUICKSTART_HOST"

fail() { echo "hdfs: $*" >&2; exit 1; }

# A process that has exited remains listed as a zombie until its parent reaps it.
is_running() {
  state=$(sed 's/.*) //' "/proc/${pid:-none}/stat" 2>/dev/null) && [ "${state%% *}" != Z ]
}

daemon() {
  pid=$(cat "$files/$2.pid" 2>/dev/null)
  is_running && runs=yes || runs=no
  case "$1 $runs" in
    "start no")
      shift
      setsid "$0" "$@" </dev/null >>"$files/$1.log" 2>&1 &
      echo $! >"$files/$1.pid"
      echo "started $1 on $QUICKSTART_HOST as PID $!; logging to $files/$1.log" ;;
    # Wait for the exit, as Hadoop's script does, so that the next start does not find the process.
    "stop yes") kill "$pid"; while is_running; do sleep 0.1; done ;;
    "start yes") fail "$2 is already running on $QUICKSTART_HOST (PID $pid)" ;;
    "status yes") echo "$2 is running on $QUICKSTART_HOST (PID $pid)" ;;
    *) fail "$2 is not running on $QUICKSTART_HOST" ;;
  esac
}

tool() {
  class=$1
  shift
  # Tools log only warnings, so that their output stays readable.
  exec @JAVA_TOOL@ "$class" "$@"
}

# A host starts Hadoop's daemons if it has the file `java`, and otherwise the Rust daemons.
ours_or_javas() {
  case "$command" in
    zkfc) ours=zkfc-rs class=tools.DFSZKFailoverController ;;
    *) ours=journalnode class=qjournal.server.JournalNode ;;
  esac
  [ -e "$files/java" ] || exec "$here/bin/$ours" "$@"
  exec @JAVA@ "org.apache.hadoop.hdfs.$class" "$@"
}

command=${1:-}
[ $# -eq 0 ] || shift
case "$command" in
  --daemon) [ $# -ge 2 ] || fail "--daemon start|stop|status NAME [OPTION...]"; daemon "$@" ;;
  dfs) tool org.apache.hadoop.fs.FsShell "$@" ;;
  dfsadmin) tool org.apache.hadoop.hdfs.tools.DFSAdmin "$@" ;;
  haadmin) tool org.apache.hadoop.hdfs.tools.DFSHAAdmin "$@" ;;
  fsck) tool org.apache.hadoop.hdfs.tools.DFSck "$@" ;;
  namenode) exec @JAVA@ org.apache.hadoop.hdfs.server.namenode.NameNode "$@" ;;
  datanode) exec @JAVA@ org.apache.hadoop.hdfs.server.datanode.DataNode "$@" ;;
  zkfc | journalnode) ours_or_javas "$@" ;;
  *) fail "the commands are dfs, dfsadmin, haadmin, fsck, namenode, datanode, zkfc, journalnode" ;;
esac
