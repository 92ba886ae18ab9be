# shellcheck shell=bash
# Finds out which implementation of a daemon runs on this host, and how Hadoop's daemon was started.
# The role joins the files of this directory into one script, which must work with bash 4.2 and systemd 219.
# DAEMON is journalnode, zkfc-rs or hdfs-ha-namenode. An implementation is hadoop or rust. For the NameNode, rust means
# that the package's unit runs the JVM.

STATE=/var/lib/hdfs-ha-quorum
NAMENODE_CLASS=org.apache.hadoop.hdfs.server.namenode.NameNode
declare -A MAIN_CLASS=(
  [journalnode]=org.apache.hadoop.hdfs.qjournal.server.JournalNode
  [zkfc-rs]=org.apache.hadoop.hdfs.tools.DFSZKFailoverController
  [hdfs-ha-namenode]=$NAMENODE_CLASS
)

unit_property() { systemctl show --property "$2" "$1" | cut -d= -f2-; }
arguments_of() { tr '\0' '\n' <"/proc/$1/cmdline"; }
variable_of() { tr '\0' '\n' <"/proc/$1/environ" | sed -n "s/^$2=//p"; }
java_property_of() { arguments_of "$1" | sed -n "s/^-D$2=//p" | tail -n 1; }
service_of() { sed -nE 's,^(0:|[0-9]+:name=systemd):.*/system.slice/(.*/)?([^/]+\.service)$,\3,p' "/proc/$1/cgroup" | tail -n 1; }

# pids_with ARGUMENT: prints the processes outside containers that have an argument that matches this pattern.
pids_with() {
  local file
  { grep -lszx -e "$1" /proc/[0-9]*/cmdline || true; } | while read -r file; do
    if [ "$(readlink "${file%/*}/ns/pid")" = "$(readlink /proc/self/ns/pid)" ]; then echo "${file//[^0-9]/}"; fi
  done
}

java_pids() {
  local pid
  for pid in $(pids_with "$1"); do
    case "$(readlink "/proc/$pid/exe")" in */java | */java\ \(deleted\)) echo "$pid" ;; esac
  done
}

# Prints the processes of journalnode or zkfc-rs that the shim has started, which are not in the package's unit.
shim_pids() {
  local pid
  for pid in $(pids_with "proc_$HADOOP_NAME=${MAIN_CLASS[$DAEMON]}"); do
    if [ "$(cat "/proc/$pid/comm")" = "$DAEMON" ] && ! grep -qF "/$DAEMON.service" "/proc/$pid/cgroup"; then echo "$pid"; fi
  done 2>/dev/null
}

# pid_of IMPLEMENTATION: prints nothing if that implementation is not running.
pid_of() {
  local pid
  if is_namenode; then namenode_pids "$1"; return; fi
  if [ "$1" = hadoop ]; then java_pids "${MAIN_CLASS[$DAEMON]}"; return; fi
  pid="$(shim_pids | sed -n 1p)"
  : "${pid:=$(unit_property "$DAEMON" MainPID)}"
  # Hadoop's daemon may have a unit of the same name.
  [ "$pid" = 0 ] || [ "$pid" = "$(pid_of hadoop)" ] || echo "$pid"
}

# own_unit PID NAME: prints the unit whose only job is to run this process. A daemon that was started by a script can be
# in the cgroup of sshd, of rc.local or of a unit for all of Hadoop, and such a unit must never be stopped.
own_unit() {
  local unit other
  unit="$(service_of "$1")"
  if [ -n "$unit" ] && [ "$unit" != rc-local.service ] &&
    [[ "$unit" == *"$2"* || "$(unit_property "$unit" MainPID)" == "$1" ]]; then
    for other in $(java_pids 'org\.apache\..*'); do
      if [ "$other" != "$1" ] && [ "$(service_of "$other")" = "$unit" ]; then return; fi
    done
    echo "$unit"
  elif systemctl is-active --quiet "hadoop-hdfs-$2" || is_enabled "hadoop-hdfs-$2"; then
    # Init scripts use su, which moves the daemon out of the unit's cgroup.
    echo "hadoop-hdfs-$2.service"
  fi
}

is_enabled() { systemctl is-enabled "$1" >/dev/null 2>&1; }

conf_dir_of() {
  local directory
  while read -r directory; do
    [[ -z "$directory" || "$directory" == /* ]] || directory="$(readlink "/proc/$1/cwd")/$directory"
    if [ -f "$directory/hdfs-site.xml" ]; then echo "$directory"; return; fi
  done < <(
    arguments_of "$1" | sed -nE '/^(--config|-cp|-classpath)$/{n;p}' | tr : '\n'
    variable_of "$1" HADOOP_CONF_DIR
    variable_of "$1" CLASSPATH | tr : '\n'
    printf '%s\n' "$(variable_of "$1" HADOOP_HOME)/etc/hadoop" /etc/hadoop/conf
  )
}

read_hadoop_installation() {
  HADOOP_DIR="$(java_property_of "$1" hadoop.home.dir)"
  : "${HADOOP_DIR:=$(variable_of "$1" HADOOP_HOME)}" "${HADOOP_DIR:=$(variable_of "$1" HADOOP_PREFIX)}"
  select_hadoop_environment
}

# Sets the variables that describe DAEMON, from its process and from the record that the migration wrote.
load_daemon() {
  DAEMON="$1" HADOOP_NAME="${1%-rs}" RUNNING=none
  if is_namenode; then HADOOP_NAME=namenode; fi
  RUN_USER="" RUN_GROUP="" EXTRA_GROUPS="" CONF_DIR="" HADOOP_UNIT="" WAS_ENABLED=false UNIT_LINKS="" HADOOP_DIR=""
  HADOOP_ENV=("PATH=$PATH") HADOOP_UMASK="" WORK_DIR=/
  if [ -e "$STATE/$DAEMON.hadoop" ]; then
    # shellcheck disable=SC1090
    . "$STATE/$DAEMON.hadoop"
  elif [ "$(unit_property "hadoop-hdfs-$HADOOP_NAME" LoadState)" = loaded ]; then
    HADOOP_UNIT="hadoop-hdfs-$HADOOP_NAME.service" WAS_ENABLED=true
  fi
  # shellcheck disable=SC2034
  DAEMON_ENV=("${HADOOP_ENV[@]}")
  # A cron job may keep starting Hadoop's daemon, which exits again because its port is in use.
  if is_listening rust || { is_namenode && is_stopped hadoop && ! is_stopped rust; }; then RUNNING=rust; elif ! is_stopped hadoop; then RUNNING=hadoop; fi
  PID="$(pid_of "${RUNNING/none/rust}" | sed -n 1p)"
  if [ $RUNNING != none ]; then
    RUN_USER="$(stat -c %U "/proc/$PID")" RUN_GROUP="$(stat -c %G "/proc/$PID")" CONF_DIR="$(conf_dir_of "$PID")"
    read_environment "$PID"
  fi
  if [ $RUNNING = rust ] && [ ! -e "$STATE/$DAEMON.hadoop" ]; then read_hadoop_installation "$PID"; fi
  # During an unfinished switch, only the record knows whether the unit was enabled.
  if [ $RUNNING = hadoop ] && [ ! -e "$STATE/$DAEMON.switching" ]; then
    read_hadoop_installation "$PID"
    HADOOP_UMASK="$(sed -n 's/^Umask:\s*//p' "/proc/$PID/status")"
    HADOOP_UNIT="$(own_unit "$PID" "$HADOOP_NAME")" WAS_ENABLED=false UNIT_LINKS=""
    if [ -n "$HADOOP_UNIT" ]; then
      UNIT_LINKS="$(unit_links)"
      if is_enabled "$HADOOP_UNIT"; then WAS_ENABLED=true; fi
    fi
  fi
  HADOOP_DIR="${GIVEN_HADOOP_HOME:-$HADOOP_DIR}"
}

is_stopped() { [ -z "$(pid_of "$1")" ]; }

is_listening() {
  local pid
  pid="$(pid_of "$1")"
  # Hadoop's JournalNode and NameNode open their HTTP port before their RPC port.
  local needed=1
  if [ "$1 $DAEMON" = "hadoop journalnode" ] || is_namenode; then needed=2; fi
  [ -n "$pid" ] && [ "$(ss -ltnp | grep -c "[=,]$pid,")" -ge $needed ]
}

save_record() {
  install -d "$STATE"
  {
    printf '%s=%q\n' RUN_USER "$RUN_USER" RUN_GROUP "$RUN_GROUP" CONF_DIR "$CONF_DIR" HADOOP_UNIT "$HADOOP_UNIT" \
      WAS_ENABLED "$WAS_ENABLED" UNIT_LINKS "$UNIT_LINKS" HADOOP_DIR "$HADOOP_DIR" EXTRA_GROUPS "$EXTRA_GROUPS" \
      HADOOP_UMASK "$HADOOP_UMASK"
    echo "HADOOP_ENV=($(printf '%q ' "${HADOOP_ENV[@]}"))"
  } | (umask 077 && dd of="$STATE/$DAEMON.partial" conv=fsync status=none)
  mv "$STATE/$DAEMON.partial" "$STATE/$DAEMON.hadoop"
}

# Prints the installation of a NameNode or DataNode on this host, which may have been upgraded since the migration.
current_hadoop_dir() {
  local pid
  pid="$(java_pids 'org\.apache\.hadoop\.hdfs\.server\..*' | sed -n 1p)"
  [ -z "$pid" ] || java_property_of "$pid" hadoop.home.dir
}

# Prints the reasons why the role cannot switch between the two implementations of DAEMON, one per line.
obstacles() {
  [ "$RUNNING" != none ] || return 0
  [ -n "$CONF_DIR" ] || echo "Cannot find the site files of process $PID. Start the daemon with HADOOP_CONF_DIR set."
  if [ -z "$HADOOP_UNIT" ] && [ ! -x "$HADOOP_DIR/sbin/hadoop-daemon.sh" ] && [ ! -x "$HADOOP_DIR/bin/hdfs" ]; then
    echo "Cannot find a unit or a script that starts Hadoop's $HADOOP_NAME. Set hdfs_ha_hadoop_home."
  fi
  local manual="Follow the manual steps in docs/swap.md." parent dependents property current
  if [ -n "$HADOOP_UNIT" ] && [ "$(unit_property "$HADOOP_UNIT" LoadState)" != loaded ]; then
    echo "Hadoop's unit $HADOOP_UNIT is masked or missing. Unmask or restore the unit, and run systemctl daemon-reload."
  fi
  if is_namenode; then namenode_obstacles; fi
  if [ "$RUNNING" = rust ]; then
    # If Hadoop's daemon did not start, the role could not start the previous daemon again.
    [[ -z "$(shim_pids)" || -e "$STATE/$DAEMON.hadoop" ]] || echo "$DAEMON (process $PID) was not started by its systemd unit. $manual"
    current="$(current_hadoop_dir)"
    if [[ -z "$HADOOP_UNIT$GIVEN_HADOOP_HOME" && -n "$current" && -d "$HADOOP_DIR" && ! "$current" -ef "$HADOOP_DIR" ]]; then
      echo "Hadoop's $HADOOP_NAME ran from $HADOOP_DIR, but HDFS now runs from $current. Set hdfs_ha_hadoop_home to the release to use."
    fi
    return 0
  fi
  [ "$(pid_of hadoop)" = "$PID" ] || echo "Several $HADOOP_NAME processes are running. $manual"
  parent="$(awk '$1 == "PPid:" { print $2 }' "/proc/$PID/status")"
  if [[ "$CONF_DIR $(service_of "$PID")" =~ cloudera-scm|ambari ]] || [ -n "$(pids_with '.*/ambari_agent/main\.py')" ]; then
    echo "Ambari or Cloudera Manager manages Hadoop's $HADOOP_NAME. See \"Managed clusters\" in docs/containers.md."
  elif grep -qsE 'supervisord|runsv|s6-supervise' "/proc/$parent/cmdline"; then
    echo "A supervisor (process $parent) would restart Hadoop's $HADOOP_NAME. $manual"
  fi
  [ "$HADOOP_UNIT" != "$DAEMON.service" ] || echo "Hadoop's unit has the name of the package's unit, $HADOOP_UNIT. Rename Hadoop's unit."
  if [ -n "$HADOOP_UNIT" ]; then
    dependents="$(unit_property "$HADOOP_UNIT" RequiredBy,BoundBy,ConsistsOf | xargs)"
    [ -z "$dependents" ] || echo "Stopping $HADOOP_UNIT would also stop $dependents. Remove that dependency."
    dependents="$(starting_units | xargs)"
    [ -z "$dependents" ] || echo "$dependents would start $HADOOP_UNIT again. Remove that dependency."
  fi
  if [ -n "$(arguments_of "$PID" | sed -nE "1,/^${MAIN_CLASS[$DAEMON]}\$/d; /^(-D|--?conf|-fs)/p")" ]; then
    echo "Hadoop's $HADOOP_NAME has settings on its command line, which $DAEMON would lack. Move them to the site files."
  fi
  for property in $(is_namenode || missing_properties); do
    echo "The site files use \${$property}, which is a JVM option of Hadoop's $HADOOP_NAME. $DAEMON would lack that option," \
      "so write its value into the site files."
  done
  if [ "$DAEMON" = zkfc-rs ] && [ -n "$(java_property_of "$PID" java.security.auth.login.config)" ] &&
    ! grep -qsE 'dfs.ha.zkfc.rs.zookeeper.(jaas-file|kerberos)' "$CONF_DIR"/*.xml; then
    echo "Hadoop's ZKFC uses a JAAS file. Set dfs.ha.zkfc.rs.zookeeper.jaas-file as described in docs/security.md."
  fi
  locked_journals | while read -r journal; do
    [ ! -d "$journal/previous" ] || echo "An HDFS upgrade is in progress, because $journal/previous exists. Finalize the upgrade."
  done
}

locked_journals() { { find "/proc/$PID/fd" -lname '*/in_use.lock' -printf '%l\n' 2>/dev/null || true; } | sed 's,/in_use.lock$,,'; }

own_addresses() { ip -o address | awk '{ sub("/.*", "", $4); print $4 }' | sort -u | xargs; }

describe_daemon() {
  load_daemon "$1"
  json_object name "$(json_string "$DAEMON")" running "$(json_string $RUNNING)" \
    user "$(json_string "$RUN_USER")" group "$(json_string "$RUN_GROUP")" conf_dir "$(json_string "$CONF_DIR")" \
    extra_groups "$(json_string "$EXTRA_GROUPS")" uses_kerberos "$(json_boolean uses_kerberos)" \
    work_dir "$(json_string "$WORK_DIR")" is_outside_unit "$(json_boolean test -n "$(shim_pids)")" \
    hadoop_unit "$(json_string "$HADOOP_UNIT")" obstacles "$(obstacles | json_lines)" \
    is_switching "$(json_boolean test -e "$STATE/$DAEMON.switching")" \
    is_upgrading "$(json_boolean test -e "$STATE/$DAEMON.tar")" \
    has_binary "$(json_boolean test -x "/usr/bin/$DAEMON")" \
    has_record "$(json_boolean test -e "$STATE/$DAEMON.hadoop")" \
    is_enabled "$(json_boolean is_enabled "$DAEMON")" is_outdated "$(json_boolean has_outdated_process)" \
    version "$(json_string "$(installed_version)")" fencing_settings "$(fencing_settings | json_lines)"
}

step_discover() {
  # An interrupted run may have left partly unpacked tools.
  rm -rf "$STAGING" "$0.login"
  [ -d /run/systemd/system ] || fail "This host does not run systemd. Follow the manual steps in docs/swap.md."
  command -v ss >/dev/null || fail "The command ss is missing. Install iproute or iproute2."
  local namenode user="" unit="" format=rpm
  namenode="$(java_pids $NAMENODE_CLASS | sed -n 1p)"
  [ -z "$namenode" ] || user="$(stat -c %U "/proc/$namenode")" unit="$(own_unit "$namenode" namenode)"
  [ ! -e /etc/debian_version ] || format=deb
  json_object format "\"$format\"" machine "\"$(uname -m)\"" kernel "$(json_string "$(uname -r)")" \
    systemd "$(systemctl --version | awk 'NR == 1 { print $2 + 0 }')" \
    addresses "$(json_string "$(own_addresses)")" \
    namenode_user "$(json_string "$user")" namenode_unit "$(json_string "$unit")" \
    daemons "$(json_object journalnode "$(describe_daemon journalnode)" zkfc-rs "$(describe_daemon zkfc-rs)" \
      hdfs-ha-namenode "$(describe_daemon hdfs-ha-namenode)")"
}
