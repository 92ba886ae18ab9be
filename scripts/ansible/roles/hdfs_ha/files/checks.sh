# shellcheck shell=bash
# Runs the checks with the options of DAEMON, and from other points of view than that of step_check.

# Prints the arguments with which DAEMON is going to run, one per line. A reload of journalnode keeps the command line of
# the running process, whereas systemd reads the unit's environment again to reload zkfc-rs.
daemon_arguments() {
  local variable=ZKFC_RS_OPTS
  [ "$DAEMON" = zkfc-rs ] || variable=JOURNALNODE_OPTS
  [ "$RUNNING" != rust ] || arguments_of "$PID"
  [ "$RUNNING $DAEMON" != "rust journalnode" ] || return 0
  { sed -n "s/^[[:space:]]*$variable=//p" "/etc/default/$DAEMON" "/etc/sysconfig/$DAEMON" 2>/dev/null || true; } |
    tail -n 1 | tr -d "\"'" | sed -E 's/[[:space:]]+/\n/g'
}

# Sets DAEMON_OPTIONS to the -D and -conf options of DAEMON. Without the option proc_NAME, no script mistakes a check for
# the daemon.
read_options() {
  local option value
  DAEMON_OPTIONS=()
  while IFS= read -r option; do
    case "$option" in
      -D | --D | -conf | --conf) IFS= read -r value || break ;;
      -D*=*) value="${option#-D}" option=-D ;;
      -conf=* | --conf=*) value="${option#*=}" option=-conf ;;
      *) continue ;;
    esac
    [[ "$value" == proc_* ]] || DAEMON_OPTIONS+=("$option" "$value")
  done < <(daemon_arguments)
}

# check_report PROGRAM [NAME=VALUE]: prints the report of `journalnode check` or `zkfc-rs doctor`.
check_report() {
  local tool=doctor
  [ "$DAEMON" != journalnode ] || tool=check
  read_options
  report_of as_daemon_user "${DAEMON_ENV[@]}" "${@:2}" -- "$1" $tool --json ${DAEMON_OPTIONS[@]+"${DAEMON_OPTIONS[@]}"}
}

# step_check_caller USER: without Kerberos, a check assumes that all daemons run as its own user.
step_check_caller() { check_report "$(tool_path "$DAEMON")" "HADOOP_USER_NAME=$1"; }

# Runs the check of the version that is running, whose binary may no longer be installed.
step_check_running() {
  log_in
  install -d -m 755 "$STAGING.running"
  install -m 755 "/proc/$PID/exe" "$STAGING.running/$DAEMON"
  check_report "$STAGING.running/$DAEMON"
  rm -rf "$STAGING.running"
}
