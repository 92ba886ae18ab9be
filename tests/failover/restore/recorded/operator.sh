# shellcheck shell=bash
# The functions for the `run` lines of cases.txt. A script exits at its first failing command.
set -o pipefail -o noglob
PATH="$FILES:$PATH"
output="$TMPDIR/output"

journalnode() {
  echo "\$ journalnode $*"
  timeout 120 "$BINARY" "$@" 2>&1 | tee "$output"
}

deleted() { journalnode restore --from "$PLACE" --deleted "$@"; }
apply() { deleted "$@" --apply --yes; }

# Lists the losses. Status 1 only means that the operator has to choose.
search() { deleted "$@" || [ $? = 1 ]; }

# Prints the transaction before the first marked step, or the time of the step `note-time`.
moment() { echo $((${MARKED%%,*} - 1)); }
noted_time() { date --utc --date "@$NOTED_SECONDS" +%FT%TZ; }

# Prints the first line of the last output that matches $2 and follows a line that matches $1.
line_after() { awk -v text="$1" -v line="$2" 'seen && $0 ~ line { print; exit } $0 ~ text { seen = 1 }' "$output"; }

# Runs the command that was printed for the loss whose description matches $1.
choose() {
  local line
  line="$(line_after "$1" '^  journalnode restore .*--apply')"
  [ -n "$line" ] || { echo "No command follows '$1'."; exit 100; }
  eval "$line --yes"
}

run_after() {
  local line
  line="$(line_after "$1" '^  (hdfs|journalnode) ')"
  eval "${line/ --apply/ --apply --yes}"
}

# Runs the first command that puts the old files into place, if the tool has printed such a command.
finish() { run_after 'NOT IN PLACE'; }

# Like `finish`, but prefers a command that keeps the newer files.
keep() { if grep -q KEEP "$output"; then run_after KEEP; else finish; fi; }

says() { grep -q "$1" "$output" || { echo "The output must say '$1'."; exit 101; }; }
never_says() { if grep -q "$1" "$output"; then echo "The output must not say '$1'."; exit 101; fi; }
