# Installation and removal hooks of the package @PACKAGE@. All package formats call these functions.
# The hooks never start, restart or enable a service.
set -e

installed() {
  if ! getent passwd hdfs >/dev/null; then
    getent group hdfs >/dev/null || groupadd --system hdfs
    useradd --system --gid hdfs --home-dir /var/lib/hadoop-hdfs --shell /usr/sbin/nologin hdfs
  fi
  [ -d /run/systemd/system ] || return 0
  systemctl daemon-reload
  if systemctl is-active --quiet @PACKAGE@; then
    echo "The previously installed version of @PACKAGE@ is still running. @NEXT@"
  else
    echo "@PACKAGE@ is installed but not running. Review /etc/default/@PACKAGE@, and then run: systemctl enable --now @PACKAGE@"
  fi
}

# Removing the package must not stop the daemon, because the cluster may depend on it.
removing() {
  [ -d /run/systemd/system ] || return 0
  if systemctl is-active --quiet @PACKAGE@; then
    echo "Cannot remove @PACKAGE@ while it is running. Stop it first: systemctl stop @PACKAGE@" >&2
    exit 1
  fi
  systemctl --no-reload disable @PACKAGE@ >/dev/null 2>&1 || true
}

# The user hdfs and all of its files are kept.
removed() {
  [ ! -d /run/systemd/system ] || systemctl daemon-reload || true
}
