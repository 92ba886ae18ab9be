# shellcheck shell=bash
# Carries the environment of a running daemon over to its replacement. Site files and fencing scripts can use any
# variable, so all variables are kept except those that belong to a login session, to a unit or to one implementation.

SESSION_VARIABLES='_|(OLD)?PWD|SHLVL|HOME|USER(NAME)?|LOGNAME|SHELL|(SHELL|BASH)OPTS|E?UID|PPID|MAIL|TERM|TE?MP(DIR)?|LS_COLORS'
SESSION_VARIABLES+='|SSH_(CLIENT|CONNECTION|TTY)|(XDG|DBUS_SESSION|SUDO)_.*'
UNIT_VARIABLES='NOTIFY_SOCKET|(WATCHDOG|LISTEN|MEMORY_PRESSURE)_.*|INVOCATION_ID|JOURNAL_STREAM|MAINPID|PIDFILE|SYSTEMD_EXEC_PID'
UNIT_VARIABLES+='|(RUNTIME|STATE|CACHE|LOGS|CONFIGURATION|CREDENTIALS)_DIRECTORY'
# Hadoop's scripts derive these for one JVM. With *_ENV_PROCESSED, `hdfs` in a fencing script would skip hadoop-env.sh.
JVM_VARIABLES='CLASSPATH|LD_PRELOAD|HADOOP_(OPTS|CONF_DIR|LOGFILE|(ROOT|SECURITY)_LOGGER|(.*_)?ENV_PROCESSED)'
RUST_VARIABLES='JOURNALNODE_(OPTS|PID_FILE|PREDECESSOR)|ZKFC_RS_OPTS'

# The JVM options that journalnode and zkfc-rs accept as variables.
declare -A VARIABLE_OF_PROPERTY=(
  [java.security.krb5.conf]=KRB5_CONFIG [hadoop.log.dir]=HADOOP_LOG_DIR [hadoop.id.str]=HADOOP_IDENT_STRING
  [hadoop.policy.file]=HADOOP_POLICYFILE [hadoop.home.dir]=HADOOP_HOME
)

has_fencing_script() { grep -ohs 'shell([^)]*' "$CONF_DIR"/{core,hdfs}-site.xml | grep -vE '^shell\( *(/usr)?(/bin/)?true *$' >/dev/null; }

# read_environment PID: sets DAEMON_ENV for journalnode and zkfc-rs, EXTRA_GROUPS and WORK_DIR.
read_environment() {
  local entry property value group omitted="^($SESSION_VARIABLES|$UNIT_VARIABLES|$JVM_VARIABLES|$RUST_VARIABLES)\$"
  DAEMON_ENV=("PATH=$PATH") EXTRA_GROUPS=""
  while IFS= read -r -d '' entry; do
    if [[ "$entry" =~ ^[A-Za-z_][A-Za-z0-9_]*= && ! "${entry%%=*}" =~ $omitted ]]; then DAEMON_ENV+=("$entry"); fi
  done <"/proc/$1/environ"
  [ -z "$(variable_of "$1" PATH)" ] || DAEMON_ENV=("${DAEMON_ENV[@]:1}")
  for property in "${!VARIABLE_OF_PROPERTY[@]}"; do
    value="$(java_property_of "$1" "$property")"
    if [ -n "$value" ] && [ -z "$(variable_of "$1" "${VARIABLE_OF_PROPERTY[$property]}")" ]; then
      DAEMON_ENV+=("${VARIABLE_OF_PROPERTY[$property]}=$value")
    fi
  done
  # A fencing script may use relative paths. Hadoop's scripts start the daemon in Hadoop's directory.
  WORK_DIR=/
  # shellcheck disable=SC2034
  if [ "$DAEMON" = zkfc-rs ] && has_fencing_script && [ -d "$(readlink "/proc/$1/cwd")" ]; then WORK_DIR="$(readlink "/proc/$1/cwd")"; fi
  # A unit can add groups, for example to give access to a keytab.
  # shellcheck disable=SC2013
  for group in $(sed -n 's/^Groups://p' "/proc/$1/status"); do
    [[ " $(id -G "$RUN_USER") " == *" $group "* || -z "$(getent group "$group")" ]] || EXTRA_GROUPS+="${EXTRA_GROUPS:+ }$group"
  done
}

# Sets HADOOP_ENV, the part of DAEMON_ENV with which Hadoop's scripts are run. The scripts derive most of Hadoop's
# variables again, and hadoop-env.sh would append its JVM options a second time.
select_hadoop_environment() {
  local entry
  HADOOP_ENV=()
  for entry in "${DAEMON_ENV[@]}"; do
    # After an upgrade of Hadoop, a default path would still lead into the old release.
    [[ "$entry" != HADOOP_LOG_DIR="$HADOOP_DIR/logs" && "$entry" != HADOOP_LIBEXEC_DIR="$HADOOP_DIR"/* ]] || continue
    case "${entry%%=*}" in
      HADOOP_PID_DIR | HADOOP_LOG_DIR | HADOOP_IDENT_STRING | HADOOP_LIBEXEC_DIR | HADOOP_CREDSTORE_PASSWORD | HADOOP_USER_NAME) ;;
      *_OPTS | *JAVA*_OPTIONS) ! grep -qsE "^[^#]*\<${entry%%=*}=" "$CONF_DIR/hadoop-env.sh" || continue ;;
      HADOOP_HEAPSIZE* | HADOOP_CLASSPATH | HADOOP_NICENESS)
        if ! is_namenode || grep -qsE "^[^#]*\<${entry%%=*}=" "$CONF_DIR/hadoop-env.sh"; then continue; fi ;;
      HADOOP_* | HDFS_* | YARN_* | MAPRED_*) continue ;;
    esac
    HADOOP_ENV+=("$entry")
  done
}

# Prints the JVM options of Hadoop's daemon to which the site files refer, and which its replacement would lack.
missing_properties() {
  local property value
  { grep -ohs '[$]{[^{}$]*}' "$CONF_DIR"/{core,hdfs}-site.xml || true; } | sort -u | sed 's/^..//; s/.$//' |
    while read -r property; do
      [[ "$property" =~ ^[A-Za-z0-9._-]+$ && -z "${VARIABLE_OF_PROPERTY[$property]:-}" ]] || continue
      value="$(java_property_of "$PID" "$property")"
      [ -z "$value" ] || echo "$property"
    done
}

# Writes DAEMON_ENV in the syntax of systemd's EnvironmentFile=, and prints "changed" if the file was different.
step_save_environment() {
  local entry value file="/etc/default/$DAEMON.inherited"
  # The variables may contain passwords.
  umask 077
  {
    echo "# The migration playbook copied these variables from Hadoop's $HADOOP_NAME. /etc/default/$DAEMON overrides them."
    for entry in "${DAEMON_ENV[@]}"; do
      value="${entry#*=}"
      value="${value//\\/\\\\}"
      printf '%s="%s"\n' "${entry%%=*}" "${value//\"/\\\"}"
    done
  } | dd of="$file.partial" conv=fsync status=none
  cmp --silent "$file.partial" "$file" || echo changed
  mv "$file.partial" "$file"
}
