# shellcheck shell=bash
# Assertions about the HDFS cluster. The scenario provides the functions that depend on the engine:
#   zkfc_rs ARGUMENT…, journalnode ARGUMENT…   run a tool in a container
#   in_writer COMMAND…, writer_log             access the container that runs WritingClient.java
#   namenode_processes                         prints a text that changes if a NameNode exits or restarts

step() { printf '==> %3d s  %s\n' "$SECONDS" "$*"; }
fail() { echo "$*" >&2; exit 1; }

# await SECONDS DESCRIPTION COMMAND…: repeats the command until it succeeds.
await() {
  local deadline=$((SECONDS + $1)) output
  until output="$("${@:3}" 2>&1)"; do
    [ "$SECONDS" -lt "$deadline" ] || fail "timed out after $1 s while waiting for $2. The last output was: $output"
    sleep 1
  done
}

# status_matches TOOL FILTER: tests the JSON status. The exit status is ignored, because any warning makes it 1.
status_matches() {
  local status
  status="$("$1" status --json)" || true
  [ "$(jq "$2" <<<"$status")" = true ] || { echo "$status"; return 1; }
}

active_namenode() { { zkfc_rs status --json 2>/dev/null || true; } | jq -r '.nameservices[0].namenodes[] | select(.state == "active").id'; }
standby_namenode() { { zkfc_rs status --json 2>/dev/null || true; } | jq -r '.nameservices[0].namenodes[] | select(.state == "standby").id'; }

await_namenodes() {
  await 400 "an active and a standby NameNode" status_matches zkfc_rs \
    '[.nameservices[0].namenodes[] | select(.healthy and .controller_listens).state] | sort == ["active", "standby"]'
}

await_self_fencing() {
  await 60 "self-fencing" status_matches zkfc_rs '.nameservices[0].namenodes | any(.state == "active" and .self_fencing)'
}

# await_in_sync COUNT [SECONDS]
await_in_sync() {
  await "${2:-60}" "$1 JournalNodes in sync" status_matches journalnode \
    "[.quorums[0].nodes[] | select(.state == \"ok\")] | length == $1"
}

# shellcheck disable=SC2016
writer_report() { in_writer bash -c '[ ! -e /tmp/request ] && echo "$(</tmp/report)"' || { writer_log | tail -n 30; return 1; }; }

# Makes the client write once more and verify all its writes.
await_writes() {
  in_writer touch /tmp/request
  await 150 "the client to write" writer_report
  writer_report >>"$WORK/logs/writes.log"
}

slowest_write_millis() { grep -oP '\d+(?= ms)' "$WORK/logs/writes.log" | sort -n | tail -n 1; }

remember_namenodes() { expected_namenodes="$(namenode_processes)"; }

# assert_healthy [COUNT]: the client writes, COUNT JournalNodes are in sync, and no NameNode has exited since
# remember_namenodes.
assert_healthy() {
  await_writes
  await_in_sync "${1:-3}"
  [ "$(namenode_processes)" = "$expected_namenodes" ] ||
    fail "a NameNode has exited. Before: $expected_namenodes. Now: $(namenode_processes)"
}

fail_over() {
  local standby
  standby="$(standby_namenode)"
  zkfc_rs failover "$standby"
  [ "$(active_namenode)" = "$standby" ] || fail "$standby is not active after the failover"
  await_namenodes
  await_self_fencing
}

verify_writes() {
  await_writes
  step "$(tail -n 1 "$WORK/logs/writes.log" | cut -d';' -f1); the slowest took $(slowest_write_millis) ms"
}
