# The queries, assertions and procedures from which the cases of `test-systemd` are built.
# shellcheck shell=bash disable=SC2154
ALL_HOSTS=(node1 node2 node3)
SITE_FILE=/etc/hadoop/conf/hdfs-site.xml
declare -A NAMENODE_IDS=([node1]=nn1 [node2]=nn2)
# The expected state of the cluster.
active=node1 standby=node2 powered_off="" is_migrated=false

hosts() { scripts/deployment/hosts "$instance" "$@"; }
on() { timeout --foreground "$WAIT_TIMEOUT" scripts/deployment/hosts "$instance" run "$@" </dev/null; }

# expect STATUS PATTERN HOST COMMAND... checks a command's exit status, and that a line of its output matches.
expect() {
  local status=0 output
  output="$(on "${@:3}" 2>&1)" || status=$?
  [ $status -eq "$1" ] || fail "$3: '${*:4}' exited with status $status instead of $1: $output"
  grep -Eq -- "$2" <<<"$output" || fail "$3: the output of '${*:4}' does not match '$2': $output"
}
must() { expect 0 "" "$@"; }

# expect_equal DESCRIPTION ACTUAL EXPECTED
expect_equal() { [[ -n "$2" && "$2" = "$3" ]] || fail "$1 is '$2' instead of '$3'"; }

# These functions take a host and a unit.
property() { on "$1" systemctl show --value --property "$3" "$2"; }
main_pid() { property "$1" "$2" MainPID; }
runs_installed_binary() { on "$1" test "/proc/$(main_pid "$1" "$2")/exe" -ef "/usr/bin/${3:-$2}"; }
is_replaced() { [[ ! "$(main_pid "$1" "$2")" =~ ^(0|$3|)$ && "$(property "$1" "$2" ActiveState)" = active ]]; }
has_logged() { on "$1" journalctl --quiet --unit "$2" --since "@$case_start" --grep "$3"; }
wait_for_log() { wait_until "$2 on $1 logs '$3'" has_logged "$@"; }

# add_drop_in HOST UNIT NAME SETTING...
add_drop_in() {
  printf '%s\n' '[Service]' "${@:4}" |
    hosts run "$1" "install -D -m 644 /dev/stdin /etc/systemd/system/$2.service.d/$3.conf && systemctl daemon-reload"
}
remove_drop_in() { must "$1" "rm /etc/systemd/system/$2.service.d/$3.conf && systemctl daemon-reload"; }

# edit_site_file HOST SED_SCRIPT
edit_site_file() { must "$1" sed --in-place=.saved "$2" "$SITE_FILE"; }
restore_site_file() { must "$1" mv "$SITE_FILE.saved" "$SITE_FILE"; }

# status_of TOOL FILTER applies a jq filter to the tool's status. The exit status of the tool also reflects warnings.
status_of() { { on node3 runuser -u hdfs -- "$1" status --json || true; } | jq --raw-output "$2"; }
is_in_sync() { [ "$(status_of journalnode .all_in_step)" = true ]; }
wait_for_sync() { wait_until "all JournalNodes are in sync" is_in_sync; }

# namenode_satisfies HOST FILTER
namenode_satisfies() {
  local result
  result="$(status_of zkfc-rs ".nameservices[0].namenodes[] | select(.id == \"${NAMENODE_IDS[$1]}\") | ($2) // .")"
  [ "$result" = true ] || { echo "$result"; return 1; }
}
wait_for_standby() { wait_until "$standby can take over" namenode_satisfies "$standby" '.ready and .controller_listens'; }
wait_for_self_fencing() { wait_until "self-fencing is on for $active" namenode_satisfies "$active" .self_fencing; }

is_active() { [ "$(hosts state "$1")" = active ]; }
wait_for_failover() {
  wait_until "the NameNode on $standby is active" is_active "$standby"
  read -r active standby <<<"$standby $active"
}

# Every failover, and every restart of the active NameNode, raises the epoch.
epoch() { status_of journalnode '[.quorums[0].nodes[].promised_epoch] | max // empty'; }
expect_no_failover() {
  hosts client check >/dev/null
  expect_equal "the epoch" "$(epoch)" "$initial_epoch"
}

expect_never_killed() {
  must "$1" journalctl --sync
  ! has_logged "$1" journalnode 'SIGKILL|status=9/KILL' || fail "systemd killed journalnode on $1"
}

install_packages() {
  hosts copy "$1" "$PACKAGES"/{journalnode,zkfc-rs}_*.deb /opt/packages
  must "$1" 'dpkg --install /opt/packages/*.deb'
  add_drop_in "$1" journalnode edits ReadWriteDirectories=/var/lib/hdfs
}

# switch_units HOST OLD_UNIT NEW_UNIT
switch_units() { must "$1" "systemctl disable --now $2 && systemctl enable --now $3"; }

fail_over() {
  wait_for_standby
  # A controller that has just started refuses a failover until its first health check.
  wait_until "the failover to $standby succeeds" on "$standby" sudo -u hdfs zkfc-rs failover "${NAMENODE_IDS[$standby]}"
  wait_for_failover
}

# switch_controllers OLD_UNIT NEW_UNIT
switch_controllers() {
  switch_units "$standby" "$1" "$2"
  fail_over
  switch_units "$standby" "$1" "$2"
}

# Follows the manual procedure in docs/swap.md.
migrate() {
  local host
  in_parallel install_packages "${ALL_HOSTS[@]}"
  for host in "${ALL_HOSTS[@]}"; do
    must "$host" sudo -u hdfs journalnode ok-to-stop --wait
    switch_units "$host" hadoop-hdfs-journalnode journalnode
  done
  wait_for_sync
  switch_controllers hadoop-hdfs-zkfc zkfc-rs
  is_migrated=true
}

# A standby aborts if it becomes active while it still has idle connections to JournalNodes that have restarted. See
# "JournalNode restarts" in docs/design/limits.md.
has_no_stale_connection() {
  local sockets
  sockets="$(on "$1" 'ss -tnp state close-wait dport = :8485')" || return
  ! grep -F '"java"' <<<"$sockets"
}

# Gives the next case a complete, healthy and migrated cluster.
restore_cluster() {
  if [ -n "$powered_off" ]; then hosts boot "$powered_off"; fi
  powered_off=""
  if ! $is_migrated; then migrate; fi
  wait_for_sync
  wait_for_standby
  wait_for_self_fencing
  wait_until "the NameNode on $standby has closed its connections to restarted JournalNodes" has_no_stale_connection "$standby"
  initial_epoch="$(epoch)"
  case_start="$(date +%s.%6N)"
}

# reload_controller HOST
reload_controller() {
  local pid
  pid="$(main_pid "$1" zkfc-rs)"
  must "$1" systemctl reload zkfc-rs
  wait_until "a new controller runs on $1" is_replaced "$1" zkfc-rs "$pid"
}

# Copies this machine's rpm to a host. Both systems are Debian 12.
install_rpm_tool() {
  { ldd /usr/bin/rpm | sed -nE 's,.*=> (/usr)?(/\S+).*,/usr\2,p' && printf '%s\n' /usr/bin/rpm /usr/lib/rpm/{rpmrc,macros}; } |
    tar --create --absolute-names --dereference --files-from=- |
    hosts run "$1" tar --extract --absolute-names --skip-old-files
}
