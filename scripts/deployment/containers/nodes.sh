# shellcheck shell=bash
# Boots the machines on which the container engines run. Node N is called nodeN and has the address $SUBNET.1N.
WORK=/run/containers-test
SUBNET=10.55.0
# Each node has a user namespace, which keeps the kubelet and podman from changing this machine's sysctls.
FIRST_UID=$((0x37000000))

prepare_namespaces() {
  umask 022
  mount -t tmpfs -o mode=755 tmpfs /run
  mount -t sysfs sysfs /sys
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  # Every node sees $WORK/shared as /shared.
  mkdir -p "$WORK"/{logs,shared/images}
  # The bridge has no route to any other network.
  ip link set lo up
  ip link add br0 address 02:00:00:00:55:01 type bridge
  ip address add "$SUBNET.1/24" dev br0
  ip link set br0 up
  unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
}

# boot_node N
boot_node() {
  local name="node$1" folder="$WORK/node$1"
  mkdir -p "$folder"/{upper,work,root,containerd,containers,kubelet} "/sys/fs/cgroup/$name"
  # With metacopy, changing the owner of the tree does not copy the contents of its files.
  mount -t overlay -o "lowerdir=$SYSTEM_TREE,upperdir=$folder/upper,workdir=$folder/work,metacopy=on" overlay "$folder/root"
  echo "$name" >"$folder/root/etc/hostname"
  echo "127.0.0.1 localhost" >"$folder/root/etc/hosts"
  rm -f "$folder/root/etc/"{resolv.conf,systemd/system/*.wants/{containerd,podman,netavark,apt}*}
  echo "nameserver $SUBNET.1" >"$folder/root/etc/resolv.conf"
  # The engines keep their layers in overlays, which cannot be stored on another overlay.
  chown "$FIRST_UID:$FIRST_UID" "$folder"/{containerd,containers,kubelet}
  (
    echo 0 >"/sys/fs/cgroup/$name/cgroup.procs"
    exec systemd-nspawn --boot --directory "$folder/root" --machine "$name" --register=no --keep-unit \
      --network-bridge=br0 --resolv-conf=off --link-journal=no --console=read-only \
      --private-users="$FIRST_UID" --private-users-ownership=chown --capability=all --system-call-filter='@keyring bpf' \
      --bind-ro "$WORK/shared:/shared" --bind "$folder/containerd:/var/lib/containerd" \
      --bind "$folder/containers:/var/lib/containers" --bind "$folder/kubelet:/var/lib/kubelet"
  ) &>"$WORK/logs/$name-console.log" &
  await 120 "systemd on $name" pgrep --parent $! --exact systemd
  pgrep --parent $! --exact systemd >"$folder/pid"
  await 120 "$name to boot" on_node "$1" systemctl is-active multi-user.target
  on_node "$1" ip address add "$SUBNET.1$1/24" dev host0
  on_node "$1" ip link set host0 up
  on_node "$1" ip route add default via "$SUBNET.1"
}

# on_node N COMMAND…
on_node() { nsenter --all --target "$(<"$WORK/node$1/pid")" /usr/bin/env -i HOME=/root PATH=/usr/sbin:/usr/bin "${@:2}"; }

# write_on_node N PATH: writes standard input to a file.
write_on_node() { on_node "$1" mkdir -p "$(dirname "$2")" && on_node "$1" tee "$2" >/dev/null; }

save_node_logs() {
  local node
  for node in 1 2 3; do
    [ ! -e "$WORK/node$node/pid" ] || on_node "$node" journalctl &>"$WORK/logs/node$node.log"
  done
}
