# shellcheck shell=bash
# Deactivates the shim, which makes Hadoop's scripts, and the units that call them, start journalnode and zkfc-rs.

SHIM_LINE='^(([^#]*[;&|[:space:]])?)(\.|source)([[:space:]]+[^[:space:]#]*hdfs-commands\.sh.*)'

shim_profiles() { grep -ls hdfs_ha_quorum_execute "$CONF_DIR"/shellprofile.d/*.sh "$HADOOP_DIR"/libexec/shellprofile.d/*.sh || true; }

deactivate_shim() {
  local file
  # Hadoop loads only the profiles whose names end in .sh.
  shim_profiles | while read -r file; do mv "$file" "$file.disabled"; done
  { grep -lsE "$SHIM_LINE" "$CONF_DIR"/*.sh || true; } | while read -r file; do
    # A comment in place of the command could leave an `if` without a body.
    sed -E --in-place --follow-symlinks "s/$SHIM_LINE/\1:\4 # Disabled by the playbook. To enable the shim, replace the colon with a dot./" "$file"
  done
}
