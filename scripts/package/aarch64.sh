# Sets up a shell on x86-64 to compile and run programs for aarch64. All downloads are kept in the cache.
#   . scripts/package/aarch64.sh
# shellcheck shell=bash
cross="${HDFS_HA_QUORUM_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/hdfs-ha-quorum}/aarch64"
# The RocksDB release in Cargo.lock has no published library for ARM. The next release has the same C interface.
ROCKSDB=10.5.1 ROCKSDB_JAR_SHA256=0932becb931032701aaf1ff965df9bef5e1e4a8a6b89da172f9e4d962de20fe9

# once FOLDER FUNCTION: populates a directory with FUNCTION, unless an earlier call completed.
once() {
  [ ! -e "$cross/$1.done" ] || return 0
  echo "==> fetching $1 for aarch64 (once per machine)" >&2
  rm -rf "${cross:?}/$1"
  mkdir -p "$cross"
  "$2" "$cross/$1" >&2
  touch "$cross/$1.done"
}

fetch_rocksdb() {
  local jar="$1/rocksdbjni-$ROCKSDB.jar"
  mvn --batch-mode --quiet dependency:copy "-Dartifact=org.rocksdb:rocksdbjni:$ROCKSDB" "-DoutputDirectory=$1"
  sha256sum --check --quiet <<<"$ROCKSDB_JAR_SHA256  $jar"
  (cd "$1" && jar xf "$jar" librocksdbjni-linux-aarch64.so && mv librocksdbjni-linux-aarch64.so librocksdb.so && rm "$jar")
  patchelf --set-soname "$1/librocksdb.so" "$1/librocksdb.so"
}

# Fetches Debian's libraries and tools for qemu and the images. apt uses separate package lists, so this system is not
# modified.
fetch_system() {
  local package apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o APT::Sandbox::User=root
    -o "Dir::State::Lists=$1/apt/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$1/apt" -o Debug::NoLocking=true)
  mkdir -p "$1"/apt/{lists,archives}/partial
  "${apt[@]}" update
  "${apt[@]}" install --yes --download-only --no-install-recommends libc-bin libstdc++6 libgssapi-krb5-2 bash coreutils openssh-client
  # scripts/package/image looks up the package of each file in this dpkg database.
  mkdir -p "$1/dpkg/info"
  for package in "$1"/apt/archives/*.deb; do
    dpkg-deb --vextract "$package" "$1" | sed -n '/[^/]$/s/^\.//p' >"$1/dpkg/info/$(dpkg-deb --field "$package" Package).list"
    printf '%s\nStatus: install ok unpacked\n\n' "$(dpkg-deb --field "$package")" >>"$1/dpkg/status"
  done
  # Otherwise, qemu would present this /etc, /proc and so on to programs instead of the host's.
  find "$1" -mindepth 1 -maxdepth 1 ! -name bin ! -name dpkg ! -name lib ! -name usr -exec rm -r {} +
}

if [ ! -d "$(rustc --print target-libdir --target aarch64-unknown-linux-gnu)" ]; then
  echo "The Rust target for aarch64 is missing. Run: rustup target add aarch64-unknown-linux-gnu" >&2
  exit 1
fi
if ! command -v qemu-aarch64 >/dev/null || ! command -v aarch64-linux-gnu-strip >/dev/null; then
  apt-get update -qq >&2
  DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -y -qq --no-install-recommends \
    qemu-user binutils-aarch64-linux-gnu >&2
fi
once "rocksdb-$ROCKSDB" fetch_rocksdb
once debian fetch_system
unset ROCKSDB_STATIC
export PACKAGE_MACHINE=aarch64 PACKAGE_EMULATOR=qemu-aarch64 STRIP=aarch64-linux-gnu-strip
export ROCKSDB_LIB_DIR="$cross/rocksdb-$ROCKSDB" QEMU_LD_PREFIX="$cross/debian"
