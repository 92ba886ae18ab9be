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

# site_properties FILE...: prints NAME=VALUE for each property of these site files and of the files that they include.
# A value loses its comments and line breaks.
site_properties() {
  local file line
  for file in "$@"; do
    [[ "$file" == /* ]] || file="$CONF_DIR/$file"
    [ -r "$file" ] || continue
    while read -r line; do
      if [[ "$line" == *=* ]]; then echo "$line"; else site_properties "${line#file://}"; fi
    done < <(awk '
      function element(name,  text) {
        if (!match(item, "<" name ">[^<]*")) return ""
        text = substr(item, RSTART + length(name) + 2, RLENGTH - length(name) - 2)
        gsub(/#[^\n]*/, "", text); gsub(/[ \t\r\n]+/, " ", text); gsub(/^ | $/, "", text)
        return text
      }
      { rest = rest $0 "\n" }
      END {
        while (start = index(rest, "<!--")) {
          xml = xml substr(rest, 1, start - 1); rest = substr(rest, start)
          rest = substr(rest, index(rest, "-->") + 3)
        }
        xml = xml rest
        gsub(/<!\[CDATA\[|\]\]>/, "", xml)
        count = split(xml, items, "</property>")
        for (i = 1; i <= count; i++) {
          item = items[i]
          for (rest = item; match(rest, /:include[^>]*href=.[^"\047]*/); rest = substr(rest, RSTART + RLENGTH)) {
            target = substr(rest, RSTART, RLENGTH); sub(/.*href=./, "", target); print target
          }
          if (element("name") != "" && element("value") != "") print element("name") "=" element("value")
        }
      }' "$file")
  done
}

# Prints the controller's settings that decide whether a lost host can be fenced, as NAME=VALUE. A later line overrides
# an earlier line. The methods are reduced to "shell" or "other", because a command may contain a password.
fencing_settings() {
  [ "$DAEMON $RUNNING" = "zkfc-rs rust" ] || return 0
  local index
  read_options
  {
    site_properties core-site.xml hdfs-site.xml
    for ((index = 0; index < ${#DAEMON_OPTIONS[@]}; index += 2)); do
      [ "${DAEMON_OPTIONS[index]}" = -D ] || [ "${DAEMON_OPTIONS[index]}" = --D ] || site_properties "${DAEMON_OPTIONS[index + 1]}"
    done
    printf '%s\n' ${DAEMON_OPTIONS[@]+"${DAEMON_OPTIONS[@]}"}
  } | sed -nE '/^dfs\.ha\.zkfc\.rs\.(self-fencing|fencing\.evidence\.silence)[.=]/p
    /^dfs\.ha\.fencing\.methods[.=]/{ s/^([^=]*)=(.* )?shell *\(.*/\1=shell/; /^[^=]*=shell$/!s/=.*/=other/; p; }'
}

# Runs the check of the version that is running, whose binary may no longer be installed.
step_check_running() {
  log_in
  install -d -m 755 "$STAGING.running"
  install -m 755 "/proc/$PID/exe" "$STAGING.running/$DAEMON"
  check_report "$STAGING.running/$DAEMON"
  rm -rf "$STAGING.running"
}
