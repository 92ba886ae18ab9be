# The cases of `test-ansible` for what sites have built around Hadoop's daemons, and for the shim.
# shellcheck shell=bash disable=SC2154,SC2016,SC2034
SITE_HOME=/usr/local/site
SITE_SECRET="a \"b\" \\c \$d 'e' %f #g"
SHIM=/usr/lib/hdfs-ha-quorum

# append HOST FILE LINE...
append() { printf '%s\n' "${@:3}" | hosts run "$1" "mkdir -p ${2%/*} && cat >>$2"; }
wait_for_sync() { wait_until "the JournalNodes are in sync" as_superuser node1 journalnode status; }
wait_for_state() { wait_until "the NameNode on $1 is $2" is_in_state "$@"; }
is_in_state() { [ "$(hosts state "$1")" = "$2" ]; }

# restart_hadoop_journalnode HOST COMMAND: runs the shell command while the JournalNode is stopped.
restart_hadoop_journalnode() {
  on "$1" "systemctl stop hadoop-hdfs-journalnode && $2 && systemctl daemon-reload && systemctl start hadoop-hdfs-journalnode"
  wait_until "the JournalNode on $1 listens" on "$1" nc -z "$1" 8485
  hdfs dfsadmin -rollEdits
}

# The script needs two variables from hadoop-env.sh, a working `hdfs`, Hadoop's working directory, and write access
# below /usr.
install_fencing_script() {
  local conf=/etc/hadoop/conf
  append "$1" $SITE_HOME/fence.sh '#!/bin/sh -e' 'hdfs version >/dev/null' 'test -x bin/hdfs' 'printf "%s\n" "$SITE_SECRET" >>"$SITE_HOME/fenced"' \
    '! nc -z "$target_host" 8020'
  append "$1" $conf/hadoop-env.sh "export SITE_HOME=$SITE_HOME SITE_SECRET=${SITE_SECRET@Q}"
  on "$1" "chmod +x $SITE_HOME/fence.sh && chown -R hdfs $SITE_HOME"
  on "$1" sed -i 's,>sshfence<,>shell($SITE_HOME/fence.sh)<,' $conf/hdfs-site.xml
}

case_customize() {
  local host
  install_fencing_script node1
  install_fencing_script node2
  on node1 'mkdir /opt/units && cd /etc/systemd/system && for unit in hadoop-hdfs-{journalnode,zkfc}.service; do
    mv /lib/systemd/system/$unit /opt/units && ln -s /opt/units/$unit . && ln -sf /opt/units/$unit multi-user.target.wants; done
    systemctl daemon-reload'
  append node2 /etc/fstab '/srv/disk /mnt/ssd none bind 0 0'
  restart_hadoop_journalnode node2 "mkdir /srv/disk /mnt/ssd && mount /mnt/ssd && mv $edits /mnt/ssd && ln -s /mnt/ssd/jn $edits"
  append node3 /etc/systemd/system/hadoop-hdfs-journalnode.service.d/site.conf '[Service]' SupplementaryGroups=backup
  append node3 /etc/hadoop/conf/hadoop-env.sh 'HADOOP_OPTS+=" -Dsite.data=/srv"' 'export JOURNALNODE_OPTS=-Xmx1g'
  restart_hadoop_journalnode node3 true
  on node2 systemctl restart hadoop-hdfs-zkfc
  on node1 systemctl stop hadoop-hdfs-zkfc
  wait_for_state node2 active
  on node1 systemctl start hadoop-hdfs-zkfc
  for host in "${nodes[@]}"; do on "$host" 'install -d -o hdfs /srv/index && sed -i "1i umask 077" /root/.bashrc'; done
  echo hdfs_ha_writable_paths=/srv/index >>"$work/inventory"
}

# Restarts the JournalNode on node3 as a user who reaches the PID directory only through a supplementary group.
case_other_user() {
  # A JournalNode that an earlier case has restarted is excluded until the next roll.
  hdfs dfsadmin -rollEdits
  on node3 "systemctl disable --now hadoop-hdfs-journalnode && useradd --groups hdfs journal && chown -R journal ${edits%/*} &&
    chmod g+w /run/hadoop-hdfs /var/log/hadoop-hdfs && mv /lib/systemd/system/hadoop-hdfs-journalnode.service /root &&
    systemctl daemon-reload && cd / && runuser -u journal -- sh -c 'umask 027 && hdfs --daemon start journalnode'" >"$log" 2>&1
  wait_until "the JournalNode listens" on node3 nc -z node3 8485
  hdfs dfsadmin -rollEdits
  local status="grep -E '^(Umask|Uid|Gid)' /proc/\$(cat /run/hadoop-hdfs/hadoop-journal-journalnode.pid)/status" before
  before="$(on node3 "$status")"
  playbook migrate -e hdfs_ha_daemons=journalnode
  playbook rollback -e hdfs_ha_daemons=journalnode
  assert_equal "the user, group and umask" "$before" "$(on node3 "$status")"
}

case_refusals() {
  expect_failure 'hdfs_ha_writable_paths contains ssd\.' migrate -e hdfs_ha_writable_paths=/srv/index,ssd -e hdfs_ha_timeout=5m
  assert_logged 'hdfs_ha_timeout is 5m'
  expect_failure 'No host of this run has a running NameNode.*without --limit' migrate --limit node3
  changes_nothing expect_failure '/srv/typo in hdfs_ha_writable_paths does not exist' migrate -e 'hdfs_ha_writable_paths=[/srv/typo]'

  append node1 /etc/systemd/system/hadoop-hdfs-namenode.service.d/site.conf '[Unit]' Wants=hadoop-hdfs-zkfc.service
  on node1 systemctl daemon-reload
  on node3 sed -i.saved 's,</configuration>,<property><name>dfs.hosts.exclude</name><value>${site.data}/x</value></property>&,' \
    /etc/hadoop/conf/hdfs-site.xml
  changes_nothing expect_failure 'namenode.service would start hadoop-hdfs-zkfc.service again' migrate
  assert_logged 'The site files use .\{site.data\}'
  on node1 'rm -r /etc/systemd/system/hadoop-hdfs-namenode.service.d && systemctl daemon-reload'
  on node3 mv /etc/hadoop/conf/hdfs-site.xml{.saved,}
}

# A drop-in of the operator's overrides the playbook's drop-in.
case_wrong_user() {
  inject node2 zkfc-rs User=nobody
  expect_failure 'fatal: .node2.*instead of nobody' migrate
  assert_cluster hadoop
  repair node2 zkfc-rs
}

unit_property() { on "$1" systemctl show --property "$3" "$2" | cut -d= -f2-; }

case_inherited_settings() {
  assert_equal "the writable paths on node2" "/var/lib/hdfs /mnt/ssd/jn /srv/index" \
    "$(unit_property node2 journalnode ReadWritePaths | sed 's/-[^ ]* //g')"
  [[ "$(unit_property node2 journalnode Requires)" == *mnt-ssd.mount* ]] || fail "journalnode does not wait for the disk on node2"
  assert_equal "the groups on node3" "$(on node3 getent group backup | cut -d: -f3)" \
    "$(unit_property node3 journalnode SupplementaryGroups)"
  assert_equal "files that reveal the variables" "" \
    "$(on node1 'runuser -u nobody -- grep -rls SITE_SECRET /etc/default /etc/systemd /var/lib/hdfs-ha-quorum')"
}

case_fencing() {
  local standby active
  standby="$(standby_host)"
  active="$(tr 12 21 <<<"$standby")"
  on "$standby" rm -f $SITE_HOME/fenced
  on "$active" "pkill -KILL -f '[-]Dproc_namenode'"
  wait_for_state "$standby" active
  assert_equal "the variable that the fencing script saw" "$SITE_SECRET" "$(on "$standby" tail -n 1 $SITE_HOME/fenced)"
  on "$active" systemctl restart hadoop-hdfs-namenode
  wait_for_state "$active" standby
}

# Follows docs/install.md. The daemons keep running under systemd.
case_shim() {
  local host conf="$hadoop_home/etc/hadoop" pid
  for host in "${nodes[@]}"; do
    hosts copy "$host" "$packages"/hdfs-ha-quorum-shim[-_]*.{deb,rpm} /root
    if [ "$style" = tarball ]; then
      on "$host" 'rpm --install --nodeps /root/hdfs-ha-quorum-shim-*.rpm' >"$log" 2>&1
      append "$host" "$conf/hadoop-env.sh" ". $SHIM/hdfs-commands.sh"
    else
      on "$host" "dpkg --install /root/hdfs-ha-quorum-shim_*.deb && install -d $conf/shellprofile.d &&
        ln -s $SHIM/hdfs-commands.sh $conf/shellprofile.d/" >"$log" 2>&1
    fi
  done
  pid="$(unit_property node3 journalnode MainPID)"
  on node3 "$hadoop_home/sbin/hadoop-daemon.sh" start journalnode >"$log" 2>&1
  assert_logged "already running as process $pid"
  on node3 "$hadoop_home/sbin/hadoop-daemon.sh" stop journalnode >"$log" 2>&1
  assert_equal "the state of the unit" inactive "$(unit_property node3 journalnode ActiveState)"
  on node3 "$hadoop_home/sbin/hadoop-daemon.sh" start journalnode >"$log" 2>&1
  assert_equal "the state of the unit" active "$(unit_property node3 journalnode ActiveState)"
  wait_for_sync
}

# The JournalNodes run without their units from now on.
case_scripts_only() {
  local host daemon="$hadoop_home/sbin/hadoop-daemon.sh"
  for host in node{1..3}; do
    as_superuser "$host" journalnode ok-to-stop --wait >"$log" 2>&1
    on "$host" "systemctl disable --now journalnode && $daemon start journalnode" >"$log" 2>&1
  done
  on node1 $SHIM/hadoop-daemon.sh --config "$hadoop_home/etc/hadoop" reload journalnode >"$log" 2>&1
  on node2 'pid=$(cat /tmp/hadoop-root-journalnode.pid) && kill -USR2 $pid && timeout 60 tail --pid $pid -f /dev/null'
  wait_for_sync
  expect_failure 'journalnode was not started by its systemd unit' upgrade
}

stop_and_start_journalnodes() {
  local daemons=("$hadoop_home/sbin/hadoop-daemons.sh" --hostnames 'node1 node2 node3')
  on node1 "${daemons[@]}" stop journalnode >"$log" 2>&1
  for host in node{1..3}; do assert_equal "JournalNodes on $host" 0 "$(on "$host" "pgrep -cf '[p]roc_journalnode'")"; done
  on node1 "${daemons[@]}" start journalnode >"$log" 2>&1
  hdfs dfs -mkdir /after-the-restart
}

# Any write without a quorum aborts a NameNode, so the client and the standby, which requests rolls, are stopped.
case_restart_all() {
  local standby pid controllers
  standby="$(standby_host)"
  controllers=("$(tr 12 21 <<<"$standby")")
  hosts client stop >/dev/null
  on "$standby" "$hadoop_home/sbin/hadoop-daemon.sh" stop namenode >"$log" 2>&1
  pid="$(namenode_pids)"
  stop_and_start_journalnodes
  assert_equal "the active NameNode's PID" "$pid" "$(namenode_pids)"
  on "$standby" "$hadoop_home/sbin/hadoop-daemon.sh" start namenode >"$log" 2>&1
  wait_for_state "$standby" standby
  hosts client start
}
