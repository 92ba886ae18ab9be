# shellcheck shell=bash
# Runs one step of the role on a host. The arguments are STEP [DAEMON [ARGUMENT]].
set -euo pipefail

fail() { echo "$*" >&2; exit 1; }

# After a hand-over on systemd 219, only the identifier finds the daemon's lines. The other match finds systemd's own
# messages.
fail_with_log() {
  local matches=("SYSLOG_IDENTIFIER=$DAEMON" + "UNIT=$DAEMON.service")
  fail "$1 Its log ends with:"$'\n'"$(journalctl --lines 15 --output cat --no-pager "${matches[@]}")"
}

# wait_until SECONDS COMMAND...
wait_until() {
  local deadline=$((SECONDS + $1))
  until "${@:2}"; do
    [ $SECONDS -lt $deadline ] || return 1
    sleep 0.5
  done
}

json_string() {
  local text="${1//\\/\\\\}"
  text="${text//\"/\\\"}"
  printf '"%s"' "${text//[[:cntrl:]]/ }"
}

json_boolean() { if "$@"; then echo true; else echo false; fi; }

json_lines() {
  local line items=""
  while read -r line; do items+=",$(json_string "$line")"; done
  echo "[${items#,}]"
}

# json_object KEY JSON...
json_object() {
  local members
  printf -v members ',"%s":%s' "$@"
  echo "{${members#,}}"
}

cd /
umask 022
PATH="$PATH:/usr/sbin:/sbin"
# A step of an interrupted run may still be in progress.
exec 9>>"$0.lock" </dev/null
flock --wait "$TIMEOUT" 9 || fail "A step of another run still holds $0.lock after $TIMEOUT s. Wait for that step to finish."
[ $# -lt 2 ] || load_daemon "$2"
"step_$1" "${@:3}"
