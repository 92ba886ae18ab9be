# The cases of `test-systemd`. Each case starts with a healthy, migrated cluster, and the client is checked afterwards.
# shellcheck shell=bash disable=SC2154,SC2034
CHECK_UNIT=/usr/lib/hdfs-ha-quorum/check-unit

test_unit_syntax() {
  local warnings
  warnings="$(on node1 systemd-analyze verify {journalnode,zkfc-rs,hdfs-archive,hdfs-ha-namenode}.service 2>&1)" || fail "$warnings"
  [ -z "$warnings" ] || fail "systemd-analyze reports warnings: $warnings"
}

test_check_unit() {
  local pid
  pid="$(main_pid node3 journalnode)"
  expect 0 ' 0 bad' node3 $CHECK_UNIT
  remove_drop_in node3 journalnode edits
  expect 1 'systemd +/var/lib/hdfs/jn +BAD' node3 sudo -u hdfs journalnode check
  expect 1 '^\{.*Read-only file system' node3 $CHECK_UNIT --json
  add_drop_in node3 journalnode edits "ReadWritePaths = /var/tmp \\" '  /var/lib/hdfs'
  expect 0 ' 0 bad' node3 $CHECK_UNIT

  add_drop_in node3 journalnode test 'Environment="JOURNALNODE_OPTS=-D dfs.journalnode.edits.dir=/srv/%p"'
  expect 1 'BAD.*/srv/journalnode ' node3 $CHECK_UNIT
  add_drop_in node3 journalnode test User=nobody
  expect 1 'BAD.*Permission denied' node3 $CHECK_UNIT
  add_drop_in node3 journalnode test ReadWritePaths=/missing
  expect 2 'could not run the check' node3 $CHECK_UNIT
  remove_drop_in node3 journalnode test
  expect 2 'only root' node3 sudo -u hdfs $CHECK_UNIT
  expect 1 '' node3 '{ systemctl list-units --all; ls /run /run/systemd/system; } | grep journalnode-check'
  expect_equal "the PID of journalnode" "$(main_pid node3 journalnode)" "$pid"
}

reload_journalnode() {
  local pid
  pid="$(main_pid "$1" journalnode)"
  must "$1" systemctl reload journalnode
  wait_until "a new journalnode runs on $1" is_replaced "$1" journalnode "$pid"
}

restart_journalnode() { must "$1" systemctl restart journalnode; }

# A daemon-reload between the two steps would hide the fault.
test_reload_then_restart() {
  in_parallel reload_journalnode "${ALL_HOSTS[@]}"
  in_parallel restart_journalnode "${ALL_HOSTS[@]}"
  in_parallel expect_never_killed "${ALL_HOSTS[@]}"
  wait_for_sync
  # The tools run outside the sandbox.
  must node3 'sudo -u hdfs journalnode history && journalnode scrub --unpaced'
  expect_no_failover
}

test_failed_reload() {
  local pid
  pid="$(main_pid node3 journalnode)"
  edit_site_file node3 's,</configuration>,,'
  expect 1 'failed' node3 systemctl reload journalnode
  wait_for_log node3 journalnode "the hand-over failed, and process $pid keeps running"
  expect 0 "process $pid keeps running. For the reason" node3 journalctl -t journalnode
  expect_equal "the PID of journalnode" "$(main_pid node3 journalnode)" "$pid"
  restore_site_file node3
  # A successful reload returns only after the old process has exited.
  must node3 "systemctl reload journalnode && test ! -e /proc/$pid && systemctl is-active journalnode"
  expect_no_failover
}

test_controller_reload() {
  local pid damage
  pid="$(main_pid "$active" zkfc-rs)"
  for damage in 's,</configuration>,,' /dfs.ha.fencing.methods/d "s/$active:/node3:/"; do
    edit_site_file "$active" "$damage"
    expect 1 'failed' "$active" systemctl reload zkfc-rs
    restore_site_file "$active"
    expect_equal "the PID of zkfc-rs" "$(main_pid "$active" zkfc-rs)" "$pid"
  done
  reload_controller "$active"
  wait_for_self_fencing
  expect_no_failover
  # After a reload, a restart still fails over to the standby.
  must "$active" systemctl restart zkfc-rs
  wait_for_failover
}

# The NameNode runs as hdfs, so the controller needs capabilities to find and signal the NameNode's process.
test_hardened_root() {
  local host="$standby"
  must "$host" install -D -m 644 /usr/share/doc/zkfc-rs/hardened.conf /etc/systemd/system/zkfc-rs.service.d/hardened.conf
  # In this cluster, root is not an HDFS superuser.
  add_drop_in "$host" zkfc-rs user User=root \
    'Environment=HADOOP_USER_NAME=hdfs "ZKFC_RS_OPTS=-D dfs.cluster.administrators=hdfs"'
  must "$host" systemctl restart zkfc-rs
  fail_over
  wait_for_self_fencing
  initial_epoch="$(epoch)"
  reload_controller "$host"
  wait_for_self_fencing
  expect_no_failover
  fail_over
  must "$host" 'rm -r /etc/systemd/system/zkfc-rs.service.d && systemctl daemon-reload && systemctl restart zkfc-rs'
}

# check_package_hooks INSTALL_COMMAND REMOVE_COMMAND
check_package_hooks() {
  local pids
  must node3 systemctl enable --now hdfs-archive
  wait_until "the archiver runs" runs_installed_binary node3 hdfs-archive journalnode
  pids="$(main_pid node3 journalnode) $(main_pid node3 hdfs-archive)"
  must node3 "$1 >/tmp/upgrade.log"
  expect 0 'systemctl reload journalnode' node3 cat /tmp/upgrade.log
  expect 0 'systemctl restart hdfs-archive' node3 cat /tmp/upgrade.log
  expect 1 'systemctl stop journalnode' node3 "$2"
  expect_equal "the list of PIDs" "$(main_pid node3 journalnode) $(main_pid node3 hdfs-archive)" "$pids"
  must node3 'systemctl reload journalnode && systemctl restart hdfs-archive'
  runs_installed_binary node3 journalnode || fail "journalnode still runs the previous binary"
  wait_until "the archiver runs the new binary" runs_installed_binary node3 hdfs-archive journalnode

  must node3 systemctl stop journalnode
  expect 1 'systemctl stop hdfs-archive' node3 "$2"
  must node3 "systemctl stop hdfs-archive && $2"
  expect 1 '' node3 'ls /usr/bin /etc/systemd/system/multi-user.target.wants | grep -E "^(journalnode|hdfs-archive)"'
  expect 0 'systemctl enable --now journalnode' node3 "$1"
  must node3 systemctl enable --now journalnode
}

test_package_hooks() {
  hosts copy node3 "$PACKAGES"/journalnode-*.{rpm,tar.gz} /opt/packages
  install_rpm_tool node3
  must node3 'tar -xf /opt/packages/*.tar.gz -C /opt && install -d -o hdfs /srv/backup'
  add_drop_in node3 hdfs-archive location Environment=ARCHIVE_PLACE=/srv/backup
  check_package_hooks 'dpkg --install /opt/packages/journalnode_*.deb' 'dpkg --remove journalnode'
  check_package_hooks 'rpm --upgrade --replacepkgs --nodeps /opt/packages/*.rpm' 'rpm --erase journalnode'
  check_package_hooks '/opt/journalnode-*/install.sh' '/opt/journalnode-*/install.sh --remove'
  must node3 systemctl start hdfs-archive
  wait_until "the backup can be restored" on node3 sudo -u hdfs journalnode restore --from /srv/backup --dry-run
  must node3 systemctl stop hdfs-archive
  expect_no_failover
}

# Follows docs/install.md for the standby's host, and then returns that host to Hadoop's unit.
test_namenode_unit() {
  local pid host="$standby" jvm="pgrep -f '[j]ava -Dproc_namenode'"
  switch_units "$host" hadoop-hdfs-namenode hdfs-ha-namenode
  wait_for_standby
  fail_over
  pid="$(on "$host" "$jvm")"
  must "$host" kill -KILL "$pid"
  wait_for_failover
  wait_until "the NameNode is back as a standby" namenode_satisfies "$host" '.state == "standby"'
  # The NameNode's user cannot stop a unit, so the stop must work through the PID file.
  must "$host" sudo -u hdfs hdfs --daemon stop namenode
  wait_until "the unit is inactive" on "$host" 'systemctl is-active hdfs-ha-namenode | grep -x inactive'
  switch_units "$host" hdfs-ha-namenode hadoop-hdfs-namenode
}

test_poweroff() {
  local order
  powered_off="$active"
  hosts poweroff "$active"
  wait_for_failover
  # Without the ordering, the standby could still take over, but only after the ZooKeeper session has expired.
  hosts logs "$work/logs"
  order="$(grep -Eo 'Stopped zkfc-rs|Stopping hadoop-hdfs-namenode' "$work/logs/$powered_off/journal" | tail -n 2 | xargs)"
  expect_equal "the order of the shutdown" "$order" "Stopped zkfc-rs Stopping hadoop-hdfs-namenode"
}

test_stop_waits_for_quorum() {
  reload_journalnode node1
  must node2 systemctl stop journalnode
  must node1 systemctl stop --no-block journalnode
  wait_for_log node1 journalnode 'delaying the shutdown'
  hosts client check >/dev/null
  expect_equal "the state of journalnode" "$(property node1 journalnode ActiveState)" deactivating
  must node2 systemctl start journalnode
  must node1 systemctl stop journalnode
  expect_equal "the result of the stop" "$(property node1 journalnode Result)" success
  expect_never_killed node1
  must node1 systemctl start journalnode
  expect_no_failover
}

# systemd must notice a crash or a hang of a main process that it did not start.
test_supervision_after_reload() {
  local signal pid healthy_pid
  reload_journalnode node1
  healthy_pid="$(main_pid node1 journalnode)"
  for signal in KILL STOP; do
    reload_journalnode node3
    pid="$(main_pid node3 journalnode)"
    must node3 kill "-$signal" "$pid"
    wait_until "systemd restarts journalnode after SIG$signal" is_replaced node3 journalnode "$pid"
  done
  # A whole watchdog timeout has passed since the reload on node1.
  expect_equal "the PID of the healthy journalnode" "$(main_pid node1 journalnode)" "$healthy_pid"
  expect_no_failover
}

# The first pass is a downgrade. In the second pass, the current units reload the release's daemons.
test_upgrade_from_release() {
  local released directory host
  released="$(scripts/lib/release packages)"
  for host in "${ALL_HOSTS[@]}"; do hosts copy "$host" "$released"/{journalnode,zkfc-rs}_*.deb /opt/released; done
  for directory in released packages; do
    for host in "${ALL_HOSTS[@]}"; do
      must "$host" "dpkg --install /opt/$directory/*.deb"
      reload_journalnode "$host"
      runs_installed_binary "$host" journalnode || fail "journalnode on $host still runs the previous binary"
    done
    for host in "$standby" "$active"; do
      reload_controller "$host"
      runs_installed_binary "$host" zkfc-rs || fail "zkfc-rs on $host still runs the previous binary"
    done
  done
  in_parallel restart_journalnode "${ALL_HOSTS[@]}"
  in_parallel expect_never_killed "${ALL_HOSTS[@]}"
  expect_no_failover
}

# expect_unit_states HOST STATES, for journalnode, zkfc-rs, Hadoop's JournalNode and Hadoop's ZKFC.
expect_unit_states() {
  expect 0 "^$2\$" "$1" 'systemctl is-active journalnode zkfc-rs hadoop-hdfs-journalnode hadoop-hdfs-zkfc | xargs'
}

test_reboot() {
  reload_journalnode "$active"
  hosts reboot "$active"
  wait_for_failover
  expect_never_killed "$standby"
  expect_unit_states "$standby" "active active inactive inactive"
  wait_for_sync
  wait_for_standby
}

test_power_cut() {
  powered_off="$active"
  hosts cut-power "$active"
  wait_for_failover
  # With Hadoop's default timeouts, the client would wait two minutes for a host that stays silent.
  restore_cluster
}

# Hadoop's JournalNode does not request the roll that brings it back into the quorum.
rejoin_hadoop_journalnode() {
  wait_until "Hadoop's JournalNode listens on $1" on "$1" nc -z "$1" 8485
  must "$active" sudo -u hdfs hdfs dfsadmin -rollEdits
  wait_for_sync
}

test_rollback_then_reboot() {
  local host
  for host in "${ALL_HOSTS[@]}"; do
    must "$host" sudo -u hdfs journalnode ok-to-stop --wait
    switch_units "$host" journalnode hadoop-hdfs-journalnode
    rejoin_hadoop_journalnode "$host"
  done
  switch_controllers zkfc-rs hadoop-hdfs-zkfc
  is_migrated=false
  must "$standby" sudo -u hdfs journalnode ok-to-stop --wait
  hosts reboot "$standby"
  rejoin_hadoop_journalnode "$standby"
  wait_for_standby
  expect_unit_states "$standby" "inactive inactive active active"
}
