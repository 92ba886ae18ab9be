# The cases of `test-ansible` for the section "A cautious first stage" of docs/swap.md.
# shellcheck shell=bash disable=SC2154,SC2016
HDFS_SITE=/etc/hadoop/conf/hdfs-site.xml

# reports HOST PATTERN COMMAND...: whether the command succeeds and prints the pattern.
reports() { as_superuser "$1" "${@:3}" >"$log" 2>&1 && grep -qE -- "$2" "$log"; }
assert_not_logged() { if grep -E -- "$1" "$log"; then fail "the output must not contain '$1'"; fi; }

# `zkfc-rs status` always exits with status 1 here, because it warns of the single ZooKeeper server.
status_reports() {
  as_superuser "$1" zkfc-rs status "${@:3}" >"$log" 2>&1 || true
  grep -qE -- "$2" "$log"
}
warns_only_of_zookeeper() {
  status_reports "$1" 'is active\. Losing one more ZooKeeper server[^.]*\.$' && ! grep check-fence "$log"
}

case_first_stage() {
  local host
  sed -n '/^## A cautious first stage/,/^## /p' docs/swap.md | grep '^<property>' >"$work/properties"
  assert_equal "the properties in the guide" 3 "$(wc -l <"$work/properties")"
  for host in "${nodes[@]}"; do
    hosts run "$host" "sed -i.original -e '/<configuration>/r /dev/stdin' -e '/self-fencing/d' $HDFS_SITE" <"$work/properties"
  done
  case_migrate
  assert_not_logged 'autopurge|docs/power-loss.md'
}

case_first_stage_tools() {
  local host
  for host in "${controllers[@]}"; do
    wait_until "status on $host warns only of ZooKeeper" warns_only_of_zookeeper "$host"
    wait_until "$host counts a spare NameNode" \
      reports "$host" '^zkfc_spare_servers.*"namenode".* 1$' curl --silent http://localhost:8029/metrics
    assert_not_logged '^zkfc_self_fencing'
  done

  on node3 systemctl restart journalnode
  hosts client check >/dev/null
  # The standby may have rolled the edit log in the meantime.
  if ! as_superuser node1 journalnode status >"$log"; then
    assert_not_logged 'within a few seconds'
    hdfs dfsadmin -rollEdits
  fi
  wait_for_sync

  reports node1 'self-fencing is off' zkfc-rs doctor
  assert_not_logged autopurge
  as_superuser node3 journalnode check >"$log"
}

# The original site file also turns self-fencing on.
reload_without_properties() {
  local host pid
  for host in "${nodes[@]}"; do on "$host" cp $HDFS_SITE.original $HDFS_SITE; done
  for host in "${nodes[@]}"; do
    on "$host" systemctl reload journalnode
    wait_for_sync
  done
  for host in "${controllers[@]}"; do
    pid="$(on "$host" systemctl show --value --property MainPID zkfc-rs)"
    on "$host" systemctl reload zkfc-rs
    wait_until "the new controller on $host listens" on "$host" "[ ! -e /proc/$pid ] && nc -z $host 8019"
  done
  wait_until "self-fencing is on" status_reports node1 '"self_fencing":true' --json
  for host in "${controllers[@]}"; do
    wait_until "$host has tested fencing" reports "$host" '^zkfc_fencing_test_ok.* 1$' curl --silent http://localhost:8029/metrics
  done
}

case_additions() {
  measure 0 reload_without_properties
  wait_until "status warns only of ZooKeeper" warns_only_of_zookeeper node1
  assert_not_logged 'turned off'
  reports node1 autopurge zkfc-rs doctor
  # Without safe restarts, this series would abort the active NameNode.
  measure 0 restart_journalnodes_in_turn
}

restart_journalnodes_in_turn() {
  for host in "${nodes[@]}"; do on "$host" systemctl restart journalnode; done
  wait_for_sync
}
