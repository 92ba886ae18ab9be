# shellcheck shell=bash
# Installs the package of DAEMON, and moves running processes to the installed version. During an upgrade, DAEMON.tar
# holds the previous programs and units, because the previous package file is usually no longer available.

installed_deb_version() { dpkg-query --show --showformat '${Status} ${Version}\n' "$DAEMON" 2>/dev/null | sed -n 's/.* ok installed //p' | grep .; }

installed_version() {
  if installed_deb_version; then return; fi
  if rpm --quiet --query "$DAEMON" 2>/dev/null; then rpm --query --queryformat '%{VERSION}-%{RELEASE}' "$DAEMON"; fi
}

# runs_installed_binary UNIT
runs_installed_binary() { [ "/proc/$(unit_property "$1" MainPID)/exe" -ef "/usr/bin/$DAEMON" ]; }
is_outdated() { systemctl is-active --quiet "$1" && ! runs_installed_binary "$1"; }
is_archiver_outdated() { [ "$DAEMON" = journalnode ] && is_outdated hdfs-archive; }
has_outdated_process() { is_outdated "$DAEMON" || is_archiver_outdated; }
is_reloaded() { runs_installed_binary "$DAEMON" && [ "$(unit_property "$DAEMON" ActiveState)" = active ]; }

# step_unpack FILE
step_unpack() {
  install -d -m 755 "$STAGING" "$STAGING/root"
  case "$1" in
    *.deb) dpkg-deb --extract "$STAGING/$1" "$STAGING/root" ;;
    *) rpm2cpio "$STAGING/$1" | (cd "$STAGING/root" && cpio --extract --make-directories --unconditional --quiet) ;;
  esac
  chmod -R a+rX "$STAGING/root"
  [ -x "$STAGING/root/usr/bin/$DAEMON" ] ||
    fail "Cannot run programs in $STAGING, which may be mounted noexec. Set hdfs_ha_staging_parent to another directory."
}

# step_install FILE
step_install() {
  case "$1" in
    *.deb)
      # needrestart could restart Hadoop's daemons on all hosts at the same time.
      DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get install --yes --reinstall --no-remove --allow-downgrades \
        --no-install-recommends -o "DPkg::Lock::Timeout=$TIMEOUT" -o DPkg::Options::=--force-confold "$STAGING/$1"
      ;;
    *) rpm --upgrade --replacepkgs --oldpackage "$STAGING/$1" ;;
  esac
}

step_back_up() {
  [ ! -e "$STATE/$DAEMON.tar" ] || return 0
  install -d "$STATE"
  { dpkg-query --listfiles "$DAEMON" || rpm --query --list "$DAEMON" || echo "/usr/bin/$DAEMON"; } 2>/dev/null |
    sed -nE 's,^/(usr/(bin|lib)/),\1,p' |
    tar --create --directory / --no-recursion --ignore-failed-read --file "$STATE/$DAEMON.partial" --files-from -
  dd if=/dev/null of="$STATE/$DAEMON.partial" conv=notrunc,fsync status=none
  mv "$STATE/$DAEMON.partial" "$STATE/$DAEMON.tar"
}

reload_daemon() {
  # A restart of zkfc-rs would cause a failover.
  if ! { timeout "$TIMEOUT" systemctl reload "$DAEMON" && wait_until "$TIMEOUT" is_reloaded; }; then
    fail_with_log "$DAEMON did not switch to the installed binary."
  fi
}

step_reload() {
  if is_outdated "$DAEMON"; then reload_daemon; fi
  if is_archiver_outdated; then systemctl try-restart hdfs-archive; fi
}

# step_restore IMPLEMENTATION: the argument says what ran before the upgrade. The archive is kept, which makes the next
# upgrade install the package again.
step_restore() {
  tar --extract --directory / --no-overwrite-dir --file "$STATE/$DAEMON.tar"
  systemctl daemon-reload
  if [ "$RUNNING" = rust ]; then
    cmp --silent "/proc/$PID/exe" "/usr/bin/$DAEMON" || reload_daemon
  elif [ "$1" = rust ]; then
    timeout "$TIMEOUT" systemctl restart "$DAEMON" || fail_with_log "$DAEMON did not start."
  fi
  if is_archiver_outdated; then systemctl try-restart hdfs-archive; fi
}

step_finish_upgrade() { rm -f "$STATE/$DAEMON.tar"; }
