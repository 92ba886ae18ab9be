# The part of `hosts` that provides namespaces, a network and hosts that boot systemd.
# shellcheck shell=bash disable=SC2154

# This directory exists only in an instance's mount namespace, so it disappears with the instance's last process.
WORK=/run/hdfs-ha-quorum-hosts
SUBNET=10.55.0

is_populated() { grep -qsx 'populated 1' "$1/cgroup.events"; }
is_empty() { ! is_populated "$1"; }

remove_cgroup() {
  [ -d "$1" ] || return 0
  echo 1 >"$1/cgroup.kill"
  wait_until "the processes in $1 have exited" is_empty "$1"
  wait_until "$1 can be removed" delete_directories "$1"
}

# A failing `up` may be removing the same directories.
delete_directories() { find "$1" -depth -type d -delete || [ ! -d "$1" ]; }

# spawn_in CGROUP LOG COMMAND... starts a command that outlives this script.
spawn_in() (
  mkdir -p "$1"
  echo $BASHPID >"$1/cgroup.procs"
  exec setsid --fork "${@:3}" </dev/null >>"$2" 2>&1
)

create_namespaces() {
  # The shell is PID 1 and reaps orphans. It reads its PID outside the namespace before it replaces /proc.
  # shellcheck disable=SC2016
  spawn_in "$cgroup" "$state/log" unshare --net --mount --pid --cgroup --ipc --uts --fork bash -ec '
    read -r pid _ </proc/self/stat
    mount -n -t proc proc /proc
    mount -n -t tmpfs -o mode=755 tmpfs /run
    mount -t sysfs sysfs /sys
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mkdir "$1"
    touch "$1/instance-$2"
    echo "$pid" >"$3/pid"
    sleep infinity & wait' init "$WORK" "$name" "$state"
  wait_until "the namespaces exist" has_init_started_or_exited
  is_populated "$cgroup" || fail "cannot create the namespaces: $(cat "$state/log")"
}

has_init_started_or_exited() { [ -s "$state/pid" ] || is_empty "$cgroup"; }

# Replaces this shell with a command in the instance's namespaces and cgroup.
enter() {
  grep -qsxFf "$state/pid" "$cgroup/cgroup.procs" || fail "instance $name is not up"
  echo $BASHPID >"$cgroup/cgroup.procs"
  unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY JAVA_TOOL_OPTIONS SSH_AUTH_SOCK
  exec nsenter --target "$(<"$state/pid")" --net --mount --pid --cgroup --ipc --uts env --chdir "$PWD" "$@"
}

create_network() {
  local host
  hostname bridge
  ip link set lo up
  # Without a fixed MAC address, the bridge would change its address when a host is powered off.
  ip link add br0 address 02:55:00:00:00:fe type bridge
  ip address add "$SUBNET.254/24" dev br0
  ip link set br0 up
  printf '%s\n' "127.0.0.1 localhost" "$SUBNET.254 bridge" >"$WORK/hosts"
  for host in "${hosts[@]}"; do echo "$SUBNET.${host#node} $host"; done >>"$WORK/hosts"
  # Hadoop's SSH client reads only the PEM format.
  ssh-keygen -q -t rsa -b 2048 -m PEM -N '' -f "$WORK/id_rsa"
  cat >"$WORK/ssh_config" <<EOF
User root
IdentityFile $WORK/id_rsa
IdentitiesOnly yes
BatchMode yes
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
KexAlgorithms curve25519-sha256
LogLevel ERROR
ConnectTimeout 20
ServerAliveInterval 10
EOF
  mount --bind "$WORK/hosts" /etc/hosts
  mount --bind "$WORK/ssh_config" /etc/ssh/ssh_config
}

create_host() {
  local root="$WORK/$1/root" unit
  mkdir -p "$WORK/$1"/{root,upper,work}
  mount -t overlay overlay -o "lowerdir=$base,upperdir=$WORK/$1/upper,workdir=$WORK/$1/work" "$root"
  echo "$1" >"$root/etc/hostname"
  tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
  cp "$WORK/hosts" "$root/etc/hosts"
  : >"$root/etc/resolv.conf"
  : >"$root/etc/apt/sources.list"
  printf '%s\n' '[Match]' Name=host0 '[Network]' "Address=$SUBNET.${1#node}/24" LinkLocalAddressing=no IPv6AcceptRA=no \
    >"$root/etc/systemd/network/10-host0.network"
  systemctl --quiet --root "$root" enable systemd-networkd
  # These units would configure the kernel that the hosts share with this machine, or only use CPU time.
  for unit in systemd-{sysctl,binfmt,modules-load}.service console-getty.service e2scrub_reap.service timers.target; do
    ln -s /dev/null "$root/etc/systemd/system/$unit"
  done
  # Hadoop's SSH client signs with SHA-1.
  printf '%s\n' 'PubkeyAcceptedAlgorithms +ssh-rsa' 'HostKeyAlgorithms +ssh-rsa' >"$root/etc/ssh/sshd_config.d/hadoop.conf"
  echo 'StrictHostKeyChecking accept-new' >"$root/etc/ssh/ssh_config.d/hadoop.conf"
  install_ssh_key "$root/root"
}

install_ssh_key() {
  install -d -m 700 "$1/.ssh"
  install -m 600 "$WORK/id_rsa" "$1/.ssh/id_rsa"
  install -m 600 "$WORK/id_rsa.pub" "$1/.ssh/authorized_keys"
}

on_host() {
  local host="$1" line="$2"
  shift
  if [ $# -gt 1 ]; then line="${*@Q}"; fi
  ssh -F "$WORK/ssh_config" -o ControlMaster=auto -o ControlPersist=yes -o "ControlPath=$WORK/$host/ssh" "$host" "$line"
}

boot() {
  local binds=("--bind-ro=$java_home:/usr/lib/jvm/java" "--bind-ro=$jars:$hadoop_home/lib") directory
  is_empty "/sys/fs/cgroup/$1" || fail "$1 is already running"
  # Debian's JDK has symbolic links into /etc.
  for directory in /etc/java-*; do
    if [ -d "$directory" ]; then binds+=("--bind-ro=$directory"); fi
  done
  cut_power "$1"
  spawn_in "/sys/fs/cgroup/$1" "$WORK/$1/console" env "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=${SYSTEMD_NSPAWN_UNIFIED_HIERARCHY:-1}" \
    systemd-nspawn --boot --directory "$WORK/$1/root" --machine "$1" --register=no --keep-unit --network-bridge=br0 \
    --link-journal=no --resolv-conf=off --timezone=off --console=read-only "${binds[@]}"
  wait_until "$1 has booted" has_booted_or_exited "$1"
  is_populated "/sys/fs/cgroup/$1" || fail "$1 did not boot: $(tail "$WORK/$1/console")"
}

has_booted_or_exited() {
  is_empty "/sys/fs/cgroup/$1" ||
    [[ "$(ssh -n -F "$WORK/ssh_config" "$1" systemctl is-system-running)" =~ ^(running|degraded)$ ]]
}

# shut_down HOST poweroff|reboot. In both cases, systemd-nspawn exits.
shut_down() {
  # Status 255 means that the shutdown closed the connection.
  on_host "$1" systemctl "$2" </dev/null || [ $? -eq 255 ]
  wait_until "$1 has shut down" is_empty "/sys/fs/cgroup/$1"
  cut_power "$1"
}

cut_power() {
  # The link goes first, so that no peer sees the host's connections close.
  ip link delete "vb-$1" 2>/dev/null || true
  remove_cgroup "/sys/fs/cgroup/$1"
  ssh -F "$WORK/ssh_config" -o "ControlPath=$WORK/$1/ssh" -O exit "$1" 2>/dev/null || true
}
