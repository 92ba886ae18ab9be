# shellcheck shell=bash
# Switches DAEMON between the two implementations. Every step can be repeated. The file DAEMON.switching exists from
# before the first change until the daemon is known to work, so that the next run can finish an interrupted switch.

# Hadoop caches its metrics for 10 s, so the effect of a roll is not visible earlier.
ROLL_INTERVAL=20
STOP_TIMEOUT=30
# A start script can return before the JVM exists.
LAUNCH_TIMEOUT=20

is_started() { ! is_stopped "$1"; }
# The NameNode's unit is active before the JVM exists.
has_unit_launched() { is_started rust || ! systemctl is-active --quiet "$DAEMON"; }
has_finished_starting() { is_stopped "$1" || is_listening "$1"; }

# Hadoop's stop script sends the same signals, but relies on a PID file in /tmp that has often been deleted.
terminate() {
  local signal
  for signal in TERM KILL; do
    # shellcheck disable=SC2046
    kill -$signal $(pid_of "$1") 2>/dev/null || true
    if wait_until $STOP_TIMEOUT is_stopped "$1"; then return; fi
  done
  fail "The $HADOOP_NAME daemon (process $(pid_of "$1")) did not exit after SIGKILL. Check the host's disks."
}

# stop_process IMPLEMENTATION: with a stale PID file, Hadoop's scripts would later signal an unrelated process.
stop_process() {
  local pid pid_dir file
  pid="$(pid_of "$1" | sed -n 1p)"
  [ -n "$pid" ] || return 0
  pid_dir="$(variable_of "$pid" HADOOP_PID_DIR)" || true
  terminate "$1"
  for file in "${pid_dir:-/tmp}"/hadoop-*-"$HADOOP_NAME.pid"; do
    if [ -f "$file" ] && grep -qx "$pid" "$file"; then rm -f "$file"; fi
  done
}

stop_hadoop() {
  if [ -n "$HADOOP_UNIT" ]; then
    disable_hadoop_unit
    systemctl stop "$HADOOP_UNIT"
    # The JVM's exit status after SIGTERM can leave the unit in the state "failed".
    systemctl reset-failed "$HADOOP_UNIT" 2>/dev/null || true
  fi
  stop_process hadoop
}

run_start_script() {
  local command=("$HADOOP_DIR/sbin/hadoop-daemon.sh" --config "$CONF_DIR") log="$STATE/$DAEMON.start.log"
  [ -x "${command[0]}" ] || command=("$HADOOP_DIR/bin/hdfs" --config "$CONF_DIR" --daemon)
  # The daemon must not inherit Ansible's pipes, or the task would never return.
  # shellcheck disable=SC2016
  as_daemon_user "${HADOOP_ENV[@]}" -- sh -c 'umask "$0" && exec "$@"' "${HADOOP_UMASK:-022}" "${command[@]}" start "$HADOOP_NAME" >"$log" 2>&1 ||
    fail "${command[0]} could not start $HADOOP_NAME: $(cat "$log")"
}

start_hadoop() {
  # The shim leaves the NameNode to Hadoop's scripts once the unit is disabled.
  is_namenode || deactivate_shim
  enable_hadoop_unit
  if is_stopped hadoop; then
    # The unit of an init script stays active after its daemon has exited, so "start" would do nothing.
    if [ -n "$HADOOP_UNIT" ]; then systemctl restart "$HADOOP_UNIT"; else run_start_script; fi
  fi
  if ! { wait_until $LAUNCH_TIMEOUT is_started hadoop && wait_until "$TIMEOUT" has_finished_starting hadoop && is_listening hadoop; }; then
    is_stopped rust || fail "Hadoop's scripts have started $DAEMON instead of Hadoop's $HADOOP_NAME. Find out where they load" \
      "the shim, and undo that change."
    fail "Hadoop's $HADOOP_NAME did not open its ports. Read its log."
  fi
}

stop_rust() {
  systemctl --quiet disable "$DAEMON"
  systemctl stop "$DAEMON"
  systemctl reset-failed "$DAEMON" 2>/dev/null || true
  stop_process rust
}

start_rust() {
  # After a failed rollback, a process that the shim has started may hold the ports.
  [ -z "$(shim_pids)" ] || stop_rust
  systemctl --quiet enable "$DAEMON"
  if ! { timeout "$TIMEOUT" systemctl start "$DAEMON" && wait_until "$TIMEOUT" has_unit_launched &&
    wait_until "$TIMEOUT" has_finished_starting rust && is_listening rust; }; then
    fail_with_log "$DAEMON did not start."
  fi
}

# step_switch IMPLEMENTATION: the caller must have established that the other implementation can be stopped.
step_switch() {
  if [ ! -e "$STATE/$DAEMON.switching" ]; then
    save_record
    dd if=/dev/null of="$STATE/$DAEMON.switching" conv=fsync status=none
  fi
  if [ "$1" = rust ]; then
    stop_hadoop
    start_rust
  else
    stop_rust
    start_hadoop
  fi
}

are_journals_in_sync() { admin_tool journalnode status >/dev/null 2>&1; }

# A failed roll is not fatal, because the standby NameNode also requests a roll every 2 minutes.
roll_edit_logs() {
  local nameservice
  for nameservice in $(report_of admin_tool journalnode status --json | grep -o '"nameservice":"[^"]*"' | cut -d'"' -f4); do
    # A roll aborts the NameNode unless the other nodes form a quorum.
    step_ok_to_stop
    hadoop_client dfsadmin -fs "hdfs://$nameservice" -rollEdits || echo "Cannot roll the edit log of $nameservice." >&2
  done
}

# step_await_sync IMPLEMENTATION: the argument says which JournalNode has just been started.
step_await_sync() {
  local deadline=$((SECONDS + TIMEOUT))
  log_in
  # journalnode requests the roll itself, unless it lacks the permission.
  [ "$1" != hadoop ] || roll_edit_logs
  until wait_until $ROLL_INTERVAL are_journals_in_sync; do
    [ $SECONDS -lt $deadline ] || fail "The JournalNodes are not in sync after $TIMEOUT s: $(admin_tool journalnode status 2>&1)"
    [ "$DAEMON" != journalnode ] || is_started "$1" || fail "The JournalNode exited before it was in sync. Read its log."
    roll_edit_logs
  done
}

# step_finish_switch IMPLEMENTATION
step_finish_switch() {
  [ "$RUNNING" = "$1" ] || fail "The $HADOOP_NAME daemon exited after it had started. Read its log."
  rm -f "$STATE/$DAEMON.switching"
}

step_running() { echo "$RUNNING"; }
