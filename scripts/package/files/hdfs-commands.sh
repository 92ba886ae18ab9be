# Makes Hadoop's own scripts start, stop and query journalnode and zkfc-rs instead of the Java daemons. This applies
# to `hdfs --daemon start journalnode`, `hdfs zkfc -formatZK`, start-dfs.sh and hadoop-daemon.sh.
#   Hadoop 3: link this file into shellprofile.d in the configuration directory.
#   Hadoop 2: add this as the last line of hadoop-env.sh. It affects hadoop-daemon.sh and start-dfs.sh.
#     . /usr/lib/hdfs-ha-quorum/hdfs-commands.sh
# Where hdfs-ha-namenode.service is enabled, these scripts also start, stop and query the NameNode through that unit.
# Stop the Java daemons first, because afterwards these commands control only journalnode and zkfc-rs.
# shellcheck shell=bash
hdfs_ha_quorum_script="$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/hadoop-daemon.sh"
hdfs_ha_quorum_namenode="${hdfs_ha_quorum_script%/*}/forward-namenode"

# Functions with these names override Hadoop 3's built-in subcommands.
function hdfs_subcommand_journalnode { hdfs_ha_quorum_execute journalnode "$@"; }
function hdfs_subcommand_zkfc { hdfs_ha_quorum_execute zkfc "$@"; }

function hdfs_ha_quorum_execute
{
  # With --workers, Hadoop goes on to run the same command on each worker host.
  if [[ "${HADOOP_WORKER_MODE:-}" = true ]]; then return; fi
  # Hadoop's own default of 5 s is too short for a JournalNode. The script reads hadoop-env.sh again.
  if [[ "${HADOOP_STOP_TIMEOUT:-}" = 5 ]] && ! grep -qz '^HADOOP_STOP_TIMEOUT=' "/proc/$$/environ"; then unset HADOOP_STOP_TIMEOUT; fi
  export HADOOP_LOG_DIR HADOOP_PID_DIR HADOOP_IDENT_STRING HADOOP_NICENESS HADOOP_STOP_TIMEOUT
  exec "$hdfs_ha_quorum_script" --config "$HADOOP_CONF_DIR" "${HADOOP_DAEMON_MODE/default/run}" "$@"
}

# hdfs_ha_quorum_forwards_namenode start|stop|status
function hdfs_ha_quorum_forwards_namenode
{
  [[ "$1" =~ ^(start|stop|status)$ && "${HADOOP_WORKER_MODE:-}" != true && -x "$hdfs_ha_quorum_namenode" ]] &&
    "$hdfs_ha_quorum_namenode" "$HADOOP_CONF_DIR" applies "$1"
}

# In every other case, such as `hdfs namenode -format`, Hadoop 3 must keep its built-in subcommand.
if hdfs_ha_quorum_forwards_namenode "${HADOOP_DAEMON_MODE:-}"; then
  function hdfs_subcommand_namenode { exec "$hdfs_ha_quorum_namenode" "$HADOOP_CONF_DIR" "$HADOOP_DAEMON_MODE" "$@"; }
fi

# Hadoop 2's hadoop-daemon.sh sources hadoop-env.sh after it has parsed the action and the daemon's name.
# shellcheck disable=SC2154
case "${startStop:-} ${command:-}" in
  "start journalnode" | "stop journalnode" | "start zkfc" | "stop zkfc")
    exec "$hdfs_ha_quorum_script" --config "$HADOOP_CONF_DIR" "$startStop" "$command" "$@" ;;
  "start namenode" | "stop namenode")
    if hdfs_ha_quorum_forwards_namenode "$startStop"; then exec "$hdfs_ha_quorum_namenode" "$HADOOP_CONF_DIR" "$startStop" "$@"; fi ;;
esac
