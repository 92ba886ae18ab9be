#!/bin/sh
# Installs or removes @PACKAGE@ on a system without dpkg or rpm.
#   ./install.sh [--root DIR]
#   ./install.sh --remove [--root DIR]
# With --root DIR or $DESTDIR, the files are installed under that directory instead of /. In that case, no user is
# created and systemd is not notified.
# An upgrade keeps the existing files in /etc. A removal keeps the files in /etc that you have modified.
set -eu
umask 022
here="$(cd "$(dirname "$0")" && pwd)"
root="${DESTDIR:-}" remove=""
while [ $# -gt 0 ]; do
  case "$1" in
    --remove) remove=yes; shift ;;
    --root) root="${2:?--root requires a directory}"; shift 2 ;;
    *) sed -n '2,7s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
  esac
done
root="${root%/}"
if [ -z "$root" ] && [ "$(id -u)" -ne 0 ]; then
  echo "install.sh: run this script as root, or specify a writable directory with --root DIR" >&2
  exit 1
fi
installed() { :; }
removing() { :; }
removed() { :; }
# shellcheck disable=SC1091
if [ -z "$root" ] && [ -f "$here/host.sh" ]; then . "$here/host.sh"; fi

cd "$here/files"
if [ -n "$remove" ]; then
  removing
  find . -type f | while read -r file; do
    case "$file" in
      ./etc/*) [ ! -e "$root/$file" ] || cmp -s "$file" "$root/$file" || { echo "keeping modified file $root${file#.}"; continue; } ;;
    esac
    rm -f "$root/$file"
  done
  # Directories that other software uses are not empty, so they are kept.
  find . -depth -mindepth 1 -type d | while read -r folder; do rmdir "$root/$folder" 2>/dev/null || true; done
  removed
  exit
fi
find . -type f | while read -r file; do
  case "$file" in
    ./etc/*) [ ! -e "$root/$file" ] || continue ;;
  esac
  mkdir -p "$root/${file%/*}"
  # Replace the file by renaming, so that a running process keeps using the old file.
  # The file belongs to the installing user, and its mode does not depend on the umask of whoever unpacked it.
  mode=644
  [ -z "$(find "$file" -perm -u+x)" ] || mode=755
  install -p -m $mode "$file" "$root/$file.new"
  mv -f "$root/$file.new" "$root/$file"
done
installed
