#!/bin/bash
# The root shell of a private host with one daemon. It runs each line of its input, and then prints "status N".
#   host.sh journalnode|zkfc rust|java PORT CONF_DIR COMMAND...
# The variables CACHE and SHIM name the folder with Hadoop's jars and the package's hadoop-daemon.sh.
# shellcheck disable=SC2317
set -eu
[ $$ -eq 1 ] || { echo "host.sh needs its own mount and PID namespaces" >&2; exit 2; }
daemon="$1" kind="$2" port="$3" conf_dir="$4" command=("${@:5}")
# Each host has its own user, because the kernel counts threads per user.
uid=$((port + 30000))
as_user=(setpriv --reuid "$uid" --regid "$uid" --clear-groups)
HOST=/run/host
ulimit -c 0
umask 022

bind() { mount --bind -o ro "$1" "$2"; }

mount -t tmpfs -o mode=755 run /run
mkdir -p /run/{bin,cache} $HOST/{data,home,logs,pids}
cp -r "$conf_dir" $HOST/conf
cp "$SHIM" /run/bin/
if [ "$kind" = rust ]; then
  binary="/run/bin/${daemon/zkfc/zkfc-rs}"
  : >"$binary"
  bind "${command[0]}" "$binary"
  command=("$binary" -D "proc_$daemon=true")
fi
bind "$CACHE" /run/cache
cd $HOST
for disk in data logs pids /tmp /var/tmp /dev/shm /root /home; do mount -t tmpfs -o size=1g disk "$disk"; done
# The JVM accepts its class archive only if the jars keep their paths.
mkdir -p "$CACHE"
bind /run/cache "$CACHE"
printf '%s\n' root:x:0:0::/root:/bin/sh "hdfs:x:$uid:$uid::$HOST/home:/bin/sh" >/run/passwd
bind /run/passwd /etc/passwd
hostname localhost
mkfifo /run/pipe /run/silent

repair_files() {
  mkdir -p data home logs pids
  chown -R "$uid:$uid" .
  chmod -R u=rwX,go=rX .
  chown root /tmp
  chmod 1777 /tmp
  [ ! -e conf/key ] || chmod 600 conf/key
}

# each PATTERN COMMAND...: runs the command on the matching files. Some files exist only at times.
each() {
  local file
  for file in $1; do "${@:2}" "$file" || [ ! -e "$file" ] || return; done 2>/dev/null
}

# Updates `pid`, which changes in a hand-over.
is_running() { kill -0 "$pid" 2>/dev/null || pid="$(pgrep -o -u "$uid" -f "proc_$daemon")"; }
has_exited() { ! kill -0 "$pid" 2>/dev/null; }
is_listening() { true 2>/dev/null <>"/dev/tcp/127.0.0.1/$port"; }
has_started_or_failed() { is_listening || ! is_running; }

# Sleeps without starting a process.
pause() { read -rt "$1" <>/run/silent || true; }

# await SECONDS CONDITION...
await() {
  local end=$((SECONDS + $1))
  until "${@:2}"; do
    [ $SECONDS -lt $end ] || return 1
    pause 0.05
  done
}

# launch ARGUMENT...: starts `env ARGUMENT...` in the background, as the daemon's user.
launch() {
  setsid env -i -C home --default-signal PATH="$PATH" HOME=$HOST/home USER=hdfs HADOOP_CONF_DIR=$HOST/conf \
    HADOOP_LOG_DIR=$HOST/logs HADOOP_PID_DIR=$HOST/pids LD_LIBRARY_PATH="${ROCKSDB_LIB_DIR:-}" \
    prlimit "${limits[@]}" "${as_user[@]}" "${through[@]}" env "$@" &>>"$output" &
  pid=$!
}

# Hadoop's scripts use `nohup COMMAND &`, which ignores three signals. They are the reference for the shim and the units.
spawn() {
  starts=$((starts + 1))
  case "$way $kind" in
    "foreground "*) launch "${command[@]}" ;;
    "ignoring "*) launch --ignore-signal "${command[@]}" ;;
    "script rust") launch /run/bin/hadoop-daemon.sh start "$daemon" ;;
    "systemd rust") launch --ignore-signal=PIPE NOTIFY_SOCKET=/run/notify "${command[@]}" ;;
    "systemd java") launch nohup "${command[@]}" ;;
    *) launch --ignore-signal=HUP,INT,QUIT "${command[@]}" ;;
  esac
}

start() {
  spawn
  if [ "$way $kind" = "script rust" ]; then wait "$pid" || return; fi
  await 120 has_started_or_failed && is_running
}

# Whether the daemon was started again since the last call.
was_restarted() { [ $starts -ne $known_starts ] && known_starts=$starts; }

crash() { ! is_running || { kill -KILL "$pid" && await 60 has_exited; }; }
stop() { ! is_running || { kill -TERM "$pid" && await 30 has_exited; } || ! crash; }

# Hadoop's daemons have no reload, so they keep running.
reload() {
  [ "$kind" = rust ] || return 0
  is_running && kill -USR2 "$pid" && await 30 has_exited || return
  if [ "$daemon" = zkfc ]; then start; else is_running; fi
}

# signal SIGNAL...: sends each signal to the daemon's process group.
signal() {
  local name group
  is_running && read -r _ _ _ _ group _ <"/proc/$pid/stat" || return 0
  for name in "$@"; do kill "-$name" -- "-$group" || true; done
}

# Gives the daemon time to obey a signal that it may also ignore.
signal_to_stop() { signal "$1"; await 5 has_exited || true; }

catches_quit() { grep -qs '^SigCgt:.*[4-7c-f]$' "/proc/$pid/status"; }

# Restarts the daemon under a stream of SIGQUIT. The stream begins as soon as the daemon can handle that signal.
restart_under_signals() {
  crash
  spawn
  until has_started_or_failed; do
    if catches_quit; then signal QUIT; fi
    pause 0.02
  done
}

# Reloads the daemon while each thread of the old process receives SIGQUIT.
reload_under_signals() {
  [ "$kind" = rust ] || return 0
  (cd "/proc/$pid/task" && while [ -e "/proc/$pid" ]; do kill -QUIT [0-9]*; pause 0.005; done) 2>/dev/null &
  reload
}

# limit RESOURCE VALUE: limits the running daemon and later starts. Raising a hard limit needs a capability that
# containers lack, so the running daemon keeps its hard limit.
limit() {
  limits=("--$1=$2")
  ! is_running || "${as_user[@]}" prlimit --pid "$pid" "--$1=$2:" || await 10 has_exited
}
unlimit() {
  limits=(--core=0)
  is_running || return 0
  "${as_user[@]}" prlimit --pid "$pid" "--$1=$("${as_user[@]}" prlimit --pid "$pid" "--$1" --raw --noheadings -o HARD):" ||
    await 10 has_exited
}

has_index() { [ "$kind $daemon" = "rust journalnode" ]; }

# has_logged TEXT COUNT
has_logged() { [ "$(print_logs 2>&1 | grep -c "$1")" -ge "$2" ]; }

# await_index [COUNT]: waits until the daemon has created its index that many times.
await_index() { ! has_index || await 60 has_logged 'building a new index' "${1:-1}"; }

# RocksDB starts threads whenever it opens the index.
reopen_index_without_threads() {
  has_index || return 0
  limit nproc 1 && rm -r data/edits-index && await 60 has_logged 'the index is unavailable' 1 && unlimit nproc && await_index 2
}

# leave_free DISK KIB
leave_free() {
  echo >>"$1/filler"
  # The daemon may write between the two commands.
  await 10 resize "$@"
}
resize() { mount -o "remount,size=$(($(df -k --output=used "$1" | tail -n 1) + $2))k" "$1"; }

# Sends the daemon's output through a pipe, as journald and container runtimes do.
start_reader() {
  output=/run/pipe
  cat <>/run/pipe >>/run/out &
  reader=$!
}
stall_reader() {
  kill -STOP "$reader"
  await 10 grep -q '^State:.T' "/proc/$reader/status" || return
  yes '' | dd of=/run/pipe bs=1 oflag=nonblock 2>/dev/null || true
}

# occupy_port PORT: another program listens on the port, if the port is free.
occupy_port() {
  # shellcheck disable=SC2016
  perl -MIO::Socket -e '$s = IO::Socket::INET->new(Listen => 5, ReuseAddr => 1, LocalAddr => shift); fork or sleep' "127.0.0.1:$1"
}

# The recursive changes cover RocksDB's own files and the socket, whose name varies.
list_files() {
  if [ "$daemon" = zkfc ]; then set -- conf/key; else set -- data; fi
  find "$1" conf/hdfs-site.xml home logs pids ! -path '*/rocksdb/*' ! -type s \( -type d -printf '%p/\n' -o -print \)
}

print_logs() { grep -hsv '^$' /run/out logs/* >&2; }

# The options of the next start. `through` is a command that runs the daemon.
way=nohup through=() limits=(--core=0) output=/run/out
pid="" starts=0 known_starts=1
repair_files
set +e
while read -r line; do
  [ "$line" = is_running ] || echo "+ $line" >&2
  eval "$line" </dev/null
  echo "status $?"
done
