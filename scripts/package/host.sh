# Installation and removal hooks of the package @PACKAGE@. All package formats call these functions.
# The hooks never start, restart or enable a service.
set -e
package=@PACKAGE@
units="$package"
[ "$package" != journalnode ] || units="$units hdfs-archive"
[ "$package" != zkfc-rs ] || units="$units hdfs-ha-namenode"

# A unit that is starting, stopping or waiting to be restarted still needs its files.
is_running() {
  case "$(systemctl is-active "$1")" in
    active | reloading | activating | deactivating) return 0 ;;
    *) return 1 ;;
  esac
}

installed() {
  if ! getent passwd hdfs >/dev/null; then
    getent group hdfs >/dev/null || groupadd --system hdfs
    useradd --system --gid hdfs --home-dir /var/lib/hadoop-hdfs --shell /usr/sbin/nologin hdfs
  fi
  [ -d /run/systemd/system ] || return 0
  systemctl daemon-reload
  if is_running @PACKAGE@; then
    echo "The previously installed version of @PACKAGE@ is still running. @NEXT@"
  else
    echo "@PACKAGE@ is installed but not running. Review /etc/default/@PACKAGE@, and then run: systemctl enable --now @PACKAGE@"
    echo "If Hadoop's daemon runs on this host, follow /usr/share/doc/@PACKAGE@/swap.md instead."
  fi
  if [ "$package" = journalnode ] && is_running hdfs-archive; then
    echo "The previously installed version of hdfs-archive is still running. To switch, run: systemctl restart hdfs-archive"
  fi
  hardened=/etc/systemd/system/zkfc-rs.service.d/hardened.conf
  if [ "$package" = zkfc-rs ] && grep -qsx CapabilityBoundingSet=CAP_DAC_READ_SEARCH "$hardened"; then
    echo "$hardened is outdated, and prevents self-fencing with User=root. Replace it with /usr/share/doc/zkfc-rs/hardened.conf."
  fi
}

# Removing the package must not stop the daemon, because the cluster may depend on it.
removing() {
  [ -d /run/systemd/system ] || return 0
  for unit in $units; do
    if is_running "$unit"; then
      echo "Cannot remove @PACKAGE@ while $unit is running. Stop it first: systemctl stop $unit" >&2
      [ "$unit" != journalnode ] || echo "Before you stop it, check that the quorum survives: journalnode ok-to-stop --wait" >&2
      [ "$unit" != hdfs-ha-namenode ] || echo "That stops the NameNode, so fail over first, and then start it with Hadoop's scripts." >&2
      exit 1
    fi
  done
  for unit in $units; do systemctl --no-reload disable "$unit" >/dev/null 2>&1 || true; done
}

# The user hdfs and all of its files are kept.
removed() {
  [ ! -d /run/systemd/system ] || systemctl daemon-reload || true
}
