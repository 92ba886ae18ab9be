# shellcheck shell=bash
# Runs the status and check tools with the user and the site files of DAEMON.

# The directory of the ticket cache that log_in has created. All later commands of the step use that cache.
TICKET=""

# as_daemon_user NAME=VALUE... -- COMMAND...: runs the command with only these variables. They go through a pipe, because
# they may contain passwords, and because runuser must not run as root with variables that another user has chosen.
as_daemon_user() {
  local variables=() groups=(-g "$RUN_GROUP") group
  while [ "$1" != -- ]; do variables+=("$1"); shift; done
  # With -g, runuser sets only the groups that are named.
  for group in $(id -G "$RUN_USER") $EXTRA_GROUPS; do
    if group="$(getent group "$group")"; then groups+=(-G "${group%%:*}"); fi
  done
  # shellcheck disable=SC2016
  runuser -u "$RUN_USER" "${groups[@]}" -- env -i "HOME=$(getent passwd "$RUN_USER" | cut -d: -f6)" "USER=$RUN_USER" \
    "LOGNAME=$RUN_USER" "$BASH" --norc -c 'cd "$0" 2>/dev/null
      while IFS= read -r -d "" entry; do export "$entry"; done <&8; exec "$@" 8<&-' "$WORK_DIR" "${@:2}" \
    8< <(printf '%s\0' "${variables[@]}" "HADOOP_CONF_DIR=$CONF_DIR" ${TICKET:+"KRB5CCNAME=FILE:$TICKET/cache"}) 9>&-
}

# Takes the same arguments as as_daemon_user. With Kerberos, call log_in first.
as_superuser() {
  local variables=()
  while [ "$1" != -- ]; do variables+=("$1"); shift; done
  as_daemon_user "${variables[@]}" "HADOOP_USER_NAME=${SUPERUSER:-$RUN_USER}" "$@"
}

uses_kerberos() { grep -qsiE '<value>[[:space:]]*kerberos[[:space:]]*</value>' "$CONF_DIR/core-site.xml"; }

# Obtains a ticket from the NameNode's keytab, for the duration of this step. With service-level authorization, the
# JournalNodes refuse every other principal. If the keytab is unknown, the tools use the user's own ticket.
log_in() {
  local keytab principal row='[" ]([^ "]+@[^ "]+)","part":"security",[^}]*"what":"(/[^"]*)"'
  if [ -n "$TICKET" ] || [ "$DAEMON" != zkfc-rs ] || ! uses_kerberos; then return; fi
  if [ ! -e "$0.login" ]; then
    if [[ "$(report_of daemon_tool zkfc-rs doctor --json)" =~ $row ]]; then printf '%s\n' "${BASH_REMATCH[@]:1}"; fi >"$0.login"
  fi
  { read -r principal && read -r keytab; } <"$0.login" || return 0
  TICKET="$(mktemp -d "$0.ticket.XXXXXX")"
  trap 'rm -rf "$TICKET"' EXIT
  chown "$RUN_USER" "$TICKET"
  as_superuser "${DAEMON_ENV[@]}" -- kinit -k -t "$keytab" "$principal" ||
    fail "Cannot log in as $principal with $keytab. Make sure that kinit is installed, and that the KDC is reachable."
}

# Prefers the unpacked package, so that the checks need no installation and use the version that is going to run.
tool_path() { if [ -x "$STAGING/root/usr/bin/$1" ]; then echo "$STAGING/root/usr/bin/$1"; else echo "/usr/bin/$1"; fi; }

daemon_tool() { as_daemon_user "${DAEMON_ENV[@]}" -- "$(tool_path "$1")" "${@:2}"; }
admin_tool() { as_superuser "${DAEMON_ENV[@]}" -- "$(tool_path "$1")" "${@:2}"; }

# Prints a tool's JSON report, or else its error message as JSON. The exit status is ignored, because warnings affect it.
report_of() {
  local output
  output="$("$@" 2>&1)" || true
  grep -m 1 '^{.*}$' <<<"$output" || json_object error "$(json_string "$output")"
}

# Reads JSON reports, and prints the HOST:PORT addresses in them that belong to the host that the role is changing. That
# host has the IP addresses in ADDRESSES, and may have delegated this step.
local_addresses() {
  local address ip is_this_host=false
  [ "$ADDRESSES" != "$(own_addresses)" ] || is_this_host=true
  { grep -o '"address":"[^"]*"' || true; } | cut -d'"' -f4 | sort -u | while read -r address; do
    for ip in $(getent ahosts "$(tr -d '[]' <<<"${address%:*}")" | cut -d' ' -f1); do
      case "$ip" in
        127.* | ::1) $is_this_host || continue ;;
        *) [[ " $ADDRESSES " == *" $ip "* ]] || continue ;;
      esac
      echo "$address"
      break
    done
  done
}

step_health() {
  local journals controllers='{}'
  log_in
  journals="$(report_of admin_tool journalnode status --json)"
  [ "$DAEMON" != zkfc-rs ] || controllers="$(report_of admin_tool zkfc-rs status --json)"
  json_object journals "$journals" controllers "$controllers" local "$(local_addresses <<<"$journals$controllers" | json_lines)"
}

step_check() {
  local report journal
  log_in
  report="$(check_report "$(tool_path "$DAEMON")")"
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

# step_resolve PATH...: prints the real locations of these paths as a JSON list.
step_resolve() { readlink -m "$@" | json_lines; }

step_check_unit() {
  # An interrupted run may have written the drop-in without loading it.
  systemctl daemon-reload
  if [ "$DAEMON" = journalnode ] && [ -x /usr/lib/hdfs-ha-quorum/check-unit ]; then
    report_of /usr/lib/hdfs-ha-quorum/check-unit --json
  elif [ "$DAEMON" = zkfc-rs ] && [ "$(unit_property "$DAEMON" User)" != "$RUN_USER" ]; then
    # The operator's own drop-in has chosen another user, who may be unable to fence.
    RUN_USER="$(unit_property "$DAEMON" User)" RUN_GROUP="$(unit_property "$DAEMON" Group)"
    : "${RUN_USER:=root}" "${RUN_GROUP:=$(id -gn "$RUN_USER")}"
    step_check | sed -E 's/"remedy":"/&run the unit zkfc-rs as the user of the previous controller instead of '"$RUN_USER, or /g"
  else
    # zkfc-rs has no check that runs inside the unit's sandbox.
    echo '{"findings":[]}'
  fi
}

hadoop_client() {
  local hdfs="$HADOOP_DIR/bin/hdfs"
  [ -x "$hdfs" ] || hdfs=hdfs
  as_superuser "${HADOOP_ENV[@]}" -- timeout "$TIMEOUT" "$hdfs" "$@"
}

# write_if_idle [NODE]: only a new edit shows that the NameNode can use the other JournalNodes. The tool requests that edit
# only while a majority is in sync. If the write fails, the check waits for the standby's next roll instead.
write_if_idle() {
  local nameservice path
  for nameservice in $(report_of admin_tool journalnode ok-to-stop --json "$@" | tr '{' '\n' |
    grep '"needs_write":true' | grep -o '"nameservice":"[^"]*"' | cut -d'"' -f4 | sort -u); do
    path="hdfs://$nameservice/.ok-to-stop"
    { hadoop_client dfs -mkdir -p "$path" && hadoop_client dfs -rmdir "$path"; } || echo "Cannot create and delete $path." >&2
  done
}

step_ok_to_stop() {
  local node="" check
  log_in
  if [ "$DAEMON" != journalnode ]; then
    node="$(report_of admin_tool journalnode status --json | local_addresses)"
    [ -n "$node" ] || fail "Cannot tell which JournalNode has one of the addresses $ADDRESSES: $(admin_tool journalnode status 2>&1)"
  fi
  admin_tool journalnode ok-to-stop --wait --timeout "$TIMEOUT" ${node:+"$node"} &
  check=$!
  while sleep 1 && kill -0 "$check" 2>/dev/null; do write_if_idle ${node:+"$node"}; done
  wait "$check"
}

step_failover() { log_in; admin_tool zkfc-rs failover --wait "$TIMEOUT" "$1"; }
