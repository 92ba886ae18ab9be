# The part of `hosts` that runs a KDC on the bridge, and gives each host only the keytabs of its own daemons.
# shellcheck shell=bash disable=SC2154
REALM=HADOOP.TEST
KEYTABS=/etc/security/keytabs

with_kdc_settings() { env KRB5_CONFIG="$WORK/krb5.conf" KRB5_KDC_PROFILE="$WORK/kdc.conf" "$@"; }

start_kdc() {
  printf '%s\n' '[libdefaults]' "default_realm = $REALM" 'dns_lookup_kdc = false' 'dns_canonicalize_hostname = false' \
    'rdns = false' '[realms]' "$REALM = {" 'kdc = bridge' '}' >"$WORK/krb5.conf"
  printf '%s\n' '[realms]' "$REALM = {" "database_name = $WORK/principals" "key_stash_file = $WORK/stash" '}' \
    '[logging]' 'kdc = STDERR' >"$WORK/kdc.conf"
  with_kdc_settings kdb5_util create -s -P master >/dev/null
  spawn_in /sys/fs/cgroup/kdc "$WORK/kdc.log" env KRB5_CONFIG="$WORK/krb5.conf" KRB5_KDC_PROFILE="$WORK/kdc.conf" krb5kdc -n
  wait_for_port bridge 88
  create_keytab "$WORK/client.keytab" "$user"
}

# create_keytab FILE PRINCIPAL
create_keytab() {
  printf '%s\n' "addprinc -randkey $2" "ktadd -k $1 $2" | with_kdc_settings kadmin.local &>/dev/null
  [ -s "$1" ] || fail "kadmin.local did not create $1"
}

install_keytabs() {
  local root="$WORK/$1/root" service services=(HTTP jn dn)
  if [[ "${namenode_hosts[*]}" == *"$1"* ]]; then services+=(nn); fi
  install -m 644 "$WORK/krb5.conf" "$root/etc/krb5.conf"
  mkdir -p "$root$KEYTABS"
  for service in "${services[@]}"; do create_keytab "$root$KEYTABS/$service.keytab" "$service/$1"; done
  chroot "$root" chown -R "$user" "$KEYTABS"
}

kerberos_core_settings() {
  # shellcheck disable=SC2016
  printf '%s\n' "hadoop.security.authentication kerberos" "hadoop.security.authorization true" \
    'hadoop.security.auth_to_local RULE:[2:$1](nn|jn|dn)s/.*/'"$user/ DEFAULT"
}

kerberos_hdfs_settings() {
  local role
  for role in namenode:nn journalnode:jn datanode:dn; do
    echo "dfs.${role%:*}.kerberos.principal ${role#*:}/_HOST@$REALM"
    echo "dfs.${role%:*}.keytab.file $KEYTABS/${role#*:}.keytab"
  done
  printf '%s\n' dfs.{web.authentication.kerberos,{namenode,journalnode}.kerberos.internal.spnego}".principal HTTP/_HOST@$REALM" \
    "dfs.web.authentication.kerberos.keytab $KEYTABS/HTTP.keytab" "dfs.block.access.token.enable true" \
    "ignore.secure.ports.for.testing true"
}

log_in_client() { with_kdc_settings kinit -k -t "$WORK/client.keytab" -c "$WORK/client/ticket" "$user"; }
