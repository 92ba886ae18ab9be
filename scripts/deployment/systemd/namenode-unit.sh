# The cases of `test-ansible` for hdfs-ha-namenode.service and its playbook. They use only what systemd 219 offers.
# shellcheck shell=bash disable=SC2154,SC2016
UNIT=hdfs-ha-namenode
# This is longer than the first delay before a restart, and than the wait for a failover that follows it.
NO_RESTART_SECONDS=12

jvm_of() { on "$1" pgrep -f '^[^ ]*java -Dproc_namenode' || true; }
has_new_jvm() { [[ ! "$(jvm_of "$1")" =~ ^($2|)$ ]]; }
has_no_jvm() { [ -z "$(jvm_of "$1")" ]; }
arguments_of_jvm() { on "$1" ps -o args= -p "$(jvm_of "$1")" | sed 's/.*NameNode *//'; }
daemon_script() { on "$1" "$hadoop_home/sbin/hadoop-daemon.sh" "$2" namenode "${@:3}" >"$log" 2>&1; }
count_in_journal() { on "$1" "journalctl -t $UNIT --output cat | grep -c '$2'" || true; }
has_more_in_journal() { [ "$(count_in_journal "$1" "$2")" -gt "$3" ]; }
is_ready() { { as_superuser "$1" zkfc-rs status --json || true; } | grep -q '"ready":true'; }
wait_until_ready() { wait_until "the NameNode on $1 is ready" is_ready "$1"; }
active_host() { standby_host | tr 12 21; }

# assert_unit_runs_jvm HOST true|false
assert_unit_runs_jvm() {
  local answer=false
  if on "$1" grep -q "/$UNIT.service" "/proc/$(jvm_of "$1")/cgroup"; then answer=true; fi
  assert_equal "whether the unit runs the NameNode on $1" "$2" $answer
}

assert_stays_down() {
  sleep $NO_RESTART_SECONDS
  assert_equal "the NameNode on $1" "" "$(jvm_of "$1")"
  assert_equal "the state of the unit on $1" "${2:-inactive}" "$(unit_property "$1" $UNIT ActiveState)"
}

start_unit() {
  on "$1" systemctl start $UNIT
  wait_for_state "$1" standby
}

# move_namenodes PLAYBOOK true|false: both NameNodes restart, and there is one failover.
move_namenodes() {
  local host before
  before="$(epoch nsd1907)"
  playbook "$1" -e hdfs_ha_daemons=$UNIT
  assert_equal failovers 1 $(($(epoch nsd1907) - before))
  for host in node1 node2; do
    assert_unit_runs_jvm "$host" "$2"
    assert_equal "the user on $host" "$user" "$(on "$host" ps -o user= -p "$(jvm_of "$host")")"
  done
}

case_supervise() {
  local before starts="grep -c STARTUP_MSG:.Starting $log_dir/hadoop-$user-namenode-node1.log"
  before="$(on node1 "$starts")"
  changes_nothing playbook supervise --check
  move_namenodes supervise true
  assert_equal "starts in the usual log file" $((before + 1)) "$(on node1 "$starts")"
  measure 0 case_unchanged supervise
}

case_unsupervise() {
  move_namenodes rollback false
  assert_equal "the unit" disabled "$(on node1 systemctl is-enabled $UNIT)"
  [ "$style" = tarball ] || assert_equal "Hadoop's unit" enabled "$(on node1 systemctl is-enabled hadoop-hdfs-namenode)"
}

# The unit also works beside Hadoop's daemons.
case_install_tools() {
  local host
  for host in "${nodes[@]}"; do
    hosts copy "$host" "$packages"/{journalnode,zkfc-rs}_*.deb /opt/packages
    on "$host" 'dpkg --install /opt/packages/*.deb' >"$log" 2>&1
  done
}

case_failing_unit() {
  local host
  host="$(standby_host)"
  inject "$host" $UNIT User=nobody
  expect_failure "NameNode service is running again on $host" supervise
  assert_logged 'the user nobody cannot write'
  assert_unit_runs_jvm "$host" false
  repair "$host" $UNIT
}

# The standby's controller is suspended, so the failover is still due when the delay before the restart has passed.
case_namenode_crash() {
  local old new pid waits
  old="$(active_host)" new="$(standby_host)"
  pid="$(jvm_of "$old")" waits="$(count_in_journal "$old" 'may be taking over')"
  # The drop-in stays, because systemd would kill a controller that has sent no pings.
  inject "$new" zkfc-rs WatchdogSec=0
  on "$new" systemctl try-restart zkfc-rs
  on "$new" "pkill -STOP -f '[p]roc_zkfc'"
  on "$old" kill -KILL "$pid"
  wait_until "the unit waits for the failover" has_more_in_journal "$old" 'may be taking over' "$waits"
  assert_equal "the NameNode during the failover" "" "$(jvm_of "$old")"
  on "$new" "pkill -CONT -f '[p]roc_zkfc'"
  wait_for_state "$new" active
  WAIT_TIMEOUT=30 wait_until "the NameNode is restarted" has_new_jvm "$old" "$pid"
  wait_for_state "$old" standby
  assert_equal "waits that have timed out" 0 "$(count_in_journal "$old" 'starts anyway')"

  pid="$(jvm_of "$old")"
  on "$old" "kill -KILL \$(cat $pid_dir/hadoop-$user-namenode.pid)"
  wait_until "systemd restarts the unit" has_new_jvm "$old" "$pid"
  wait_until_ready "$old"
}

# A NameNode that runs after SIGTERM, however briefly, logs that signal.
case_stop_of_suspended_namenode() {
  local host before signals="grep -c 'RECEIVED SIGNAL' $log_dir/*namenode*.log || true"
  host="$(standby_host)"
  before="$(on "$host" "$signals")"
  on "$host" "kill -STOP $(jvm_of "$host") && systemctl stop $UNIT"
  assert_equal "the NameNode" "" "$(jvm_of "$host")"
  assert_equal "logged signals" "$before" "$(on "$host" "$signals")"
  start_unit "$host"
  on "$host" systemctl stop $UNIT
  assert_equal "logged signals after a normal stop" $((before + 1)) "$(on "$host" "$signals")"
  start_unit "$host"
}

# Hadoop's scripts know nothing of the unit here, because the shim is not active.
case_hadoop_scripts() {
  local host pid pid_file="$pid_dir/hadoop-$user-namenode.pid"
  host="$(standby_host)" pid="$(jvm_of "$host")"
  on "$host" rm "$pid_file"
  wait_until "the PID file is back" on "$host" test -s "$pid_file"
  if daemon_script "$host" start; then fail "Hadoop's script has started a second NameNode"; fi
  # The next JVM ignores SIGTERM, as if it hung. Hadoop's script then gives up before the unit does.
  append "$host" "$hadoop_home/etc/hadoop/hadoop-env.sh" '[[ "$0" != */bin/hdfs ]] || trap "" TERM'
  on "$host" kill -KILL "$pid"
  wait_until "the NameNode has exited" has_no_jvm "$host"
  if daemon_script "$host" start; then fail "Hadoop's script has started a NameNode just before the restart"; fi
  wait_for_state "$host" standby
  on "$host" sed -i '$d' "$hadoop_home/etc/hadoop/hadoop-env.sh"
  on "$host" env HADOOP_STOP_TIMEOUT=1 "$hadoop_home/sbin/hadoop-daemon.sh" stop namenode >"$log" 2>&1
  assert_stays_down "$host"

  daemon_script "$host" start
  wait_for_state "$host" standby
  on "$host" systemctl start $UNIT
  wait_until "the unit refuses" has_more_in_journal "$host" 'already running outside' 0
  daemon_script "$host" stop
  assert_stays_down "$host" failed
  start_unit "$host"
}

case_unusable_pid_directory() {
  local host settings="$hadoop_home/etc/hadoop/hadoop-env.sh"
  host="$(standby_host)"
  on "$host" systemctl stop $UNIT
  append "$host" "$settings" 'HADOOP_PID_DIR=/proc/missing'
  start_unit "$host"
  assert_equal "warnings" 1 "$(count_in_journal "$host" 'do not see this NameNode')"
  on "$host" sed -i '$d' "$settings"
  on "$host" systemctl stop $UNIT
  start_unit "$host"
}

# A NameNode exits at once while the name of a JournalNode does not resolve.
case_dns_outage() {
  local host delays
  host="$(standby_host)"
  on "$host" "systemctl stop $UNIT && sed -i.saved /node3/d /etc/hosts && systemctl start $UNIT"
  wait_until "the delay has grown" has_more_in_journal "$host" 'in 20 s' "$(count_in_journal "$host" 'in 20 s')"
  on "$host" mv /etc/hosts.saved /etc/hosts
  delays="$(on "$host" journalctl -t $UNIT --output cat | sed -n 's/^restarting the NameNode in //p' | tail -n 3 | xargs)"
  assert_equal "the delays" "5 s 10 s 20 s" "$delays"
  wait_for_state "$host" standby
}

# The outage outlasts the unit's wait for a failover. A client would give up meanwhile.
case_journal_outage() {
  local old host pid
  old="$(active_host)" pid="$(jvm_of "$old")"
  hosts client stop >/dev/null
  for host in node2 node3; do on "$host" 'pkill -KILL -x journalnode; systemctl stop journalnode'; done
  # The roll aborts the NameNode.
  as_superuser node1 timeout 30 "$hadoop_home/bin/hdfs" dfsadmin -fs "hdfs://$old:8020" -rollEdits >"$log" 2>&1 || true
  wait_until "the NameNode is restarted" has_new_jvm "$old" "$pid"
  assert_equal "waits that have timed out" 1 "$(count_in_journal "$old" 'starts anyway')"
  for host in node2 node3; do on "$host" systemctl start journalnode; done
  hosts client start
  wait_until_ready node1
}

# Requires the shim.
case_start_options() {
  local host pid
  host="$(standby_host)" pid="$(jvm_of "$host")"
  daemon_script "$host" start
  if daemon_script "$host" start -upgrade; then fail "the shim has ignored an option"; fi
  assert_equal "the NameNode" "$pid" "$(jvm_of "$host")"
  daemon_script "$host" stop
  assert_equal "the state of the unit" inactive "$(unit_property "$host" $UNIT ActiveState)"

  # Without a rollback fsimage, this start fails. A restart without the option would succeed.
  daemon_script "$host" start -rollingUpgrade rollback
  wait_until "the unit gives up" has_more_in_journal "$host" 'is not restarted' 0
  assert_stays_down "$host" failed

  daemon_script "$host" start -rollingUpgrade started
  on "$host" "pkill -KILL -f '[r]un-namenode supervise' --oldest"
  wait_until "the unit gives up" has_more_in_journal "$host" 'is not restarted' 1
  assert_stays_down "$host" failed

  daemon_script "$host" start -rollingUpgrade started
  wait_until_ready "$host"
  assert_unit_runs_jvm "$host" true
  assert_equal "the options of the start" "-rollingUpgrade started" "$(arguments_of_jvm "$host")"
  pid="$(jvm_of "$host")"
  on "$host" kill -KILL "$pid"
  wait_until "the NameNode is restarted" has_new_jvm "$host" "$pid"
  assert_equal "the options of the restart" "" "$(arguments_of_jvm "$host")"
  wait_until_ready "$host"
}

# Follows "Keep a NameNode from starting" in docs/install.md. Requires the shim.
case_namenode_reboot() {
  local host order initial_epoch
  host="$(active_host)"
  hosts reboot "$host"
  wait_for_state "$host" standby
  assert_unit_runs_jvm "$host" true
  order="$(on "$host" journalctl --output cat | grep -Eo '(Stopped|Stopping) .*HDFS (failover controller|NameNode|JournalNode)' |
    sed -E 's/ .*HDFS//' | tail -n 6 | xargs)"
  assert_equal "the order of the shutdown" \
    "Stopping failover controller Stopped failover controller Stopping NameNode Stopped NameNode Stopping JournalNode Stopped JournalNode" "$order"

  on "$host" "systemctl --quiet disable $UNIT && systemctl stop $UNIT"
  wait_for_sync
  hosts reboot "$host"
  assert_equal "the state of the disabled unit" inactive "$(unit_property "$host" $UNIT ActiveState)"
  daemon_script "$host" start
  wait_for_state "$host" standby
  assert_unit_runs_jvm "$host" false
  wait_until_ready "$host"
  initial_epoch="$(epoch nsd1907)"
  playbook supervise
  assert_unit_runs_jvm "$host" true
  assert_equal "the epoch" "$initial_epoch" "$(epoch nsd1907)"
}
