# Functions for waiting and failing, shared by `hosts` and `test-systemd`.
# shellcheck shell=bash
WAIT_TIMEOUT=240

fail() { echo "${0##*/}: $*" >&2; exit 1; }

# wait_until DESCRIPTION COMMAND...
wait_until() {
  local description="$1" deadline=$((SECONDS + WAIT_TIMEOUT)) output
  shift
  until output="$("$@" 2>&1)"; do
    [ $SECONDS -lt $deadline ] || fail "timed out waiting until $description. $output"
    sleep 0.3
  done
}

# in_parallel FUNCTION ARGUMENT... calls the function once per argument, and fails if any call fails.
in_parallel() {
  local function="$1" argument pid pids=() status=0
  shift
  for argument in "$@"; do
    "$function" "$argument" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || status=1; done
  return $status
}
