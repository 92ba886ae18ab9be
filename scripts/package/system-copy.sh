# shellcheck shell=bash
# Sourced by a test script. Restarts the script in namespaces without a network, and mounts a writable copy of this
# system at $copy/root. The changed files are in $copy/new. The copy is discarded when the script exits.
if [ -z "${IN_NAMESPACES:-}" ]; then
  exec unshare --mount --net --pid --fork --kill-child env IN_NAMESPACES=yes "$0" "$@"
fi
ip link set lo up
copy=/mnt
mount -t tmpfs tmpfs "$copy"
mkdir "$copy"/{new,work,root}
mount -t overlay overlay -o "lowerdir=/,upperdir=$copy/new,workdir=$copy/work" "$copy/root"
mount -t proc proc "$copy/root/proc"
mount -t tmpfs tmpfs "$copy/root/run"
mount --bind /dev "$copy/root/dev"
cp "$(dirname "$0")/write-edits" "$copy/root/run"
