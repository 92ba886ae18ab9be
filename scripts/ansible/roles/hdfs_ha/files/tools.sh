# shellcheck shell=bash
# Runs the status and check tools with the user and the site files of DAEMON.

as_daemon_user() { runuser -u "$RUN_USER" -g "$RUN_GROUP" -- env "HADOOP_CONF_DIR=$CONF_DIR" "$@" 9>&-; }

# Prefers the unpacked package, so that the checks need no installation and use the version that is going to run.
tool_path() { if [ -x "$STAGING/root/usr/bin/$1" ]; then echo "$STAGING/root/usr/bin/$1"; else echo "/usr/bin/$1"; fi; }

admin_tool() { as_daemon_user "HADOOP_USER_NAME=${SUPERUSER:-$RUN_USER}" "$(tool_path "$1")" "${@:2}"; }

# Prints a tool's JSON report, or else its error message as JSON. The exit status is ignored, because warnings affect it.
report_of() {
  local output
  output="$("$@" 2>&1)" || true
  grep -m 1 '^{.*}$' <<<"$output" || json_object error "$(json_string "$output")"
}

# Reads JSON reports, and prints the HOST:PORT addresses in them that belong to this host.
local_addresses() {
  local address ip own
  own="$(ip -o address | awk '{ sub("/.*", "", $4); printf " %s ", $4 }')"
  { grep -o '"address":"[^"]*"' || true; } | cut -d'"' -f4 | sort -u | while read -r address; do
    for ip in $(getent ahosts "$(tr -d '[]' <<<"${address%:*}")" | cut -d' ' -f1); do
      if [[ "$own" == *" $ip "* || "$ip" == 127.* ]]; then echo "$address"; break; fi
    done
  done
}

step_health() {
  local journals controllers='{}'
  journals="$(report_of admin_tool journalnode status --json)"
  [ "$DAEMON" != zkfc-rs ] || controllers="$(report_of admin_tool zkfc-rs status --json)"
  json_object journals "$journals" controllers "$controllers" local "$(local_addresses <<<"$journals$controllers" | json_lines)"
}

step_check() {
  local tool=doctor report journal
  [ "$DAEMON" != journalnode ] || tool=check
  report="$(report_of as_daemon_user "$(tool_path "$DAEMON")" $tool --json)"
  # The site files may have changed since the daemon started, or may refer to a property of the JVM.
  if [[ "$report" != *'"part":"directories"'* ]]; then echo "$report"; return; fi
  while read -r journal; do
    if ! grep -o '"what":"/[^"]*"' <<<"$report" | cut -d'"' -f4 | xargs -r -d '\n' readlink -m | grep -Fx "$journal" >/dev/null; then
      report="$(json_object error "$(json_string "The running JournalNode uses $journal, but the site files in $CONF_DIR name \
another directory. Correct dfs.journalnode.edits.dir.")")"
    fi
  done < <(locked_journals)
  echo "$report"
}

step_check_unit() {
  # An interrupted run may have written the drop-in without loading it.
  systemctl daemon-reload
  if [ "$DAEMON" = journalnode ] && [ -x /usr/lib/hdfs-ha-quorum/check-unit ]; then
    report_of /usr/lib/hdfs-ha-quorum/check-unit --json
  else
    # zkfc-rs and the packages up to 0.1.1 have no check that runs inside the unit's sandbox.
    echo '{"findings":[]}'
  fi
}

step_ok_to_stop() { admin_tool journalnode ok-to-stop --wait --timeout "$TIMEOUT"; }

step_failover() { admin_tool zkfc-rs failover --wait "$TIMEOUT" "$1"; }
