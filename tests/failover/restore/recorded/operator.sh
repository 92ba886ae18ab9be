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

# Prints the last command in the output that matches $1.
printed() { grep -E "^  journalnode .*$1" "$output" | tail -n 1; }

list_files() { hdfs dfs -ls -R "$R" | tr -s ' '; }

# Runs a recovery. While it exits with status 1 and has changed nothing, follows its advice.
settle() {
  local line="$1" before next
  for _ in 1 2 3 4; do
    before="$(list_files)"
    if eval "$line"; then return; elif [ $? != 1 ]; then return 2; fi
    [ "$before" = "$(list_files)" ] || return 1
    if grep -q 'Update the archive' "$output"; then
      eval "$(printed --once)"
    elif grep -q 'belong together' "$output"; then
      line="$(printed --force) --yes"
    elif grep -q 'Choose one command' "$output"; then
      next="$(printed --only)"
      line="${next% --only *} --only $MARKED --apply --yes"
    else
      next="$(printed '--newer keep')"
      [ -n "$next" ] || return 1
      line="$(decide "$next") --yes"
    fi
  done
  return 1
}

# Prints the command that replaces the newer files with a content in $WRONG. $1 would keep all files.
decide() {
  local time path groups=""
  while read -r time path; do
    if [[ " $WRONG " = *" $(hdfs dfs -cat "$path" | tr -d ,) "* ]]; then groups+=",$time"; fi
  done < <(eval "${1% --apply *} --all" | grep -E '^    [0-9]+@')
  if [ -z "$groups" ]; then echo "$1"; else echo "${1% keep} replace --move-aside ${groups#,}"; fi
}

recover() { settle "apply ${*@Q}"; }

# Recovers the loss whose description matches $1.
choose() {
  local line
  line="$(awk -v text="$1" 'seen && /^  journalnode restore .*--apply/ { print; exit } $0 ~ text { seen = 1 }' "$output")"
  [ -n "$line" ] || { echo "No command follows '$1'."; exit 100; }
  settle "$line --yes"
}

says() { grep -q "$1" "$output" || { echo "The output must say '$1'."; exit 101; }; }
never_says() { if grep -q "$1" "$output"; then echo "The output must not say '$1'."; exit 101; fi; }
