# shellcheck shell=bash
# Enables and disables Hadoop's unit. `systemctl disable` is not used for a unit that is enabled by symbolic links,
# because that command also deletes the unit file if the file is a link, and `systemctl enable` restores only the links
# that the unit's [Install] section names.

# Prints the links that start HADOOP_UNIT at boot or together with another unit, each followed by a line with its target.
unit_links() {
  local name
  for name in $(unit_property "$HADOOP_UNIT" Names); do
    find /etc/systemd/system -mindepth 2 -maxdepth 2 -type l -path '*.wants/*' -name "$name" -printf '%p\n%l\n'
  done
}

# Prints the units that would start HADOOP_UNIT even without those links.
starting_units() {
  local unit
  for unit in $(unit_property "$HADOOP_UNIT" WantedBy,UpheldBy,TriggeredBy); do
    # systemd generates the unit of an init script from links that `systemctl disable` removes.
    [[ "$UNIT_LINKS" == *"/$unit.wants/"* || "$(unit_property "$HADOOP_UNIT" SourcePath)" == */init.d/* ]] || echo "$unit"
  done
}

disable_hadoop_unit() {
  local link
  if [ -n "$UNIT_LINKS" ]; then
    while read -r link && read -r _; do rm -f "$link"; done <<<"$UNIT_LINKS"
    systemctl daemon-reload
  elif [ "$WAS_ENABLED" = true ] && [ ! -L "/etc/systemd/system/$HADOOP_UNIT" ]; then
    systemctl --quiet disable "$HADOOP_UNIT"
  fi
}

enable_hadoop_unit() {
  local link target
  if [ -n "$UNIT_LINKS" ]; then
    while read -r link && read -r target; do mkdir -p "${link%/*}" && ln -sfn "$target" "$link"; done <<<"$UNIT_LINKS"
    systemctl daemon-reload
  elif [ "$WAS_ENABLED" = true ]; then
    systemctl --quiet enable "$HADOOP_UNIT"
  fi
}
