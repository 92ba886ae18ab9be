# shellcheck shell=bash
# Moves the NameNode into hdfs-ha-namenode.service, and out of it. The switch itself is that of the other daemons.

is_namenode() { [ "$DAEMON" = hdfs-ha-namenode ]; }

# namenode_pids IMPLEMENTATION
namenode_pids() {
  local pid implementation
  for pid in $(java_pids "$NAMENODE_CLASS"); do
    # The rehearsal of a restore has its own network namespace.
    [ "$(readlink "/proc/$pid/ns/net")" = "$(readlink /proc/self/ns/net)" ] || continue
    implementation=hadoop
    [ "$(service_of "$pid" 2>/dev/null)" != "$DAEMON.service" ] || implementation=rust
    [ $implementation != "$1" ] || echo "$pid"
  done
}

# Prints the exported variables that the NameNode would have after its next start.
future_environment() {
  # shellcheck disable=SC2016
  as_daemon_user "${HADOOP_ENV[@]}" -- "$BASH" -c 'set -a; . "$HADOOP_CONF_DIR/hadoop-env.sh" >/dev/null; env' 2>/dev/null || true
}

namenode_obstacles() {
  local heap directory
  [ -x /usr/lib/hdfs-ha-quorum/run-namenode ] ||
    echo "The unit $DAEMON is not installed. Install or upgrade the zkfc-rs package."
  heap="$(arguments_of "$PID" | sed -n '/^-Xmx/p' | tail -n 1)"
  if [[ -n "$heap" && "$(variable_of "$PID" '[A-Z]*_NAMENODE_OPTS')" == *"$heap"* && "$(future_environment)" != *"$heap"* ]]; then
    echo "The NameNode runs with $heap, which it would lose in a restart. Add that option to $CONF_DIR/hadoop-env.sh."
  fi
  locked_journals | while read -r directory; do
    if compgen -G "$directory/current/fsimage_rollback_*" >/dev/null; then
      echo "A rolling upgrade of HDFS is in progress, because $directory has a rollback fsimage. Finalize the upgrade."
    fi
  done
}

# write_file PATH: replaces the file with standard input.
write_file() { install -D -m 644 /dev/stdin "$1"; }

print_namenode_drop_in() {
  local open_files
  open_files="$(awk '/^Max open files/ { print $5 }' "/proc/$PID/limits")"
  printf '%s\n' "# The playbook wrote this file. To override a setting, run \`systemctl edit $DAEMON\`." '[Service]' \
    "User=$RUN_USER" "Group=$RUN_GROUP" ${EXTRA_GROUPS:+"SupplementaryGroups=$EXTRA_GROUPS"} ${HADOOP_UMASK:+"UMask=$HADOOP_UMASK"}
  [ "$open_files" -le 65536 ] || echo "LimitNOFILE=$open_files"
  printf '%s\n' '# A later file overrides an earlier file.' "EnvironmentFile=-/etc/default/$DAEMON.inherited" \
    "EnvironmentFile=-/etc/default/$DAEMON" "EnvironmentFile=-/etc/sysconfig/$DAEMON"
}

# Gives the unit the user and the environment of the running NameNode.
step_configure_namenode() {
  local pid_dir
  print_namenode_drop_in | write_file "/etc/systemd/system/$DAEMON.service.d/50-migration.conf"
  touch "/etc/default/$DAEMON"
  sed -E --in-place '/^HADOOP_(HOME|CONF_DIR)=/d' "/etc/default/$DAEMON"
  printf '%s="%s"\n' HADOOP_HOME "$HADOOP_DIR" HADOOP_CONF_DIR "$CONF_DIR" >>"/etc/default/$DAEMON"
  # An init script creates its PID directory at each boot, which the NameNode's user cannot do.
  pid_dir="$(readlink -m "$(variable_of "$PID" HADOOP_PID_DIR)/.")"
  if [[ "$pid_dir" == /run/?* && -d "$pid_dir" ]] && ! grep -qsE "^d +(/var)?$pid_dir/? " {/etc,/usr/lib}/tmpfiles.d/*.conf; then
    stat -c 'd %n %a %U %G' "$pid_dir" | write_file "/etc/tmpfiles.d/$DAEMON.conf"
  fi
  # shellcheck disable=SC2034
  DAEMON_ENV=("${HADOOP_ENV[@]}")
  step_save_environment
  systemctl daemon-reload
}

are_namenodes_ready() {
  local report
  report="$(report_of admin_tool zkfc-rs status --json)"
  [[ "$report" == *'"ready":true'* && ! "$report" =~ \"(state\":null|ready\":false|safe_mode\":true) ]]
}

# A restarted NameNode stays in safe mode until the DataNodes have reported their blocks. DAEMON is zkfc-rs.
step_await_namenodes() {
  local deadline=$((SECONDS + TIMEOUT))
  log_in
  until are_namenodes_ready; do
    [ $SECONDS -lt $deadline ] || fail "The NameNodes are not ready after $TIMEOUT s: $(admin_tool zkfc-rs status 2>&1)"
    sleep 2
  done
}
