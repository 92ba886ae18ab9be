# The part of `hosts` that installs, configures and starts Hadoop and the client.
# shellcheck shell=bash disable=SC2154

# Most of these options shorten the startup. Java 17's container support can fail in a cgroup without controllers.
JVM_OPTIONS=(
  -Xms64m -Xmx320m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -XX:-UseContainerSupport
  -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -Djava.net.preferIPv4Stack=true
  --add-opens=java.base/java.lang=ALL-UNNAMED
)

# shellcheck disable=SC2034
define_layout() {
  declare -gA namenode_hosts=([nsd1907]="node1 node2")
  hosts=(node1 node2 node3) nameservices=(nsd1907)
  if $large; then
    hosts+=(node4 node5) nameservices+=(ns2)
    namenode_hosts=([nsd1907]="node1 node2 node3" [ns2]="node4 node5")
  fi
  if [ "$style" = bigtop ]; then
    version=3.4.3 user=hdfs user_home=/var/lib/hadoop-hdfs hadoop_home=/usr/lib/hadoop conf_dir=/etc/hadoop/conf
    data_dir=/var/lib/hadoop-hdfs/cache edits_dir=/var/lib/hdfs/jn log_dir=/var/log/hadoop-hdfs http_port=9870
  else
    version=2.7.7 user=root user_home=/root hadoop_home=/usr/local/hadoop conf_dir=/usr/local/hadoop/etc/hadoop
    data_dir=/var/hadoop edits_dir=/var/hadoop/journal log_dir=/usr/local/hadoop/logs http_port=50070
  fi
}

# Prints the directory of a Java runtime. Hadoop 2 needs Java 11, which the first call downloads.
provide_java() {
  if [ "$style" = bigtop ]; then realpath "$(command -v java)" | sed 's,/bin/java$,,'; return; fi
  local prefix
  prefix="$("$repository/scripts/lib/tool" --prefix java)" || return
  echo "$prefix/lib/jvm"
}

# Converts "KEY VALUE" lines to a site file.
to_site_file() {
  echo '<configuration>'
  sed -E 's,^(\S+) (.*),  <property><name>\1</name><value>\2</value></property>,'
  echo '</configuration>'
}

hdfs_settings() {
  local nameservice host ids suffix=""
  echo "dfs.nameservices $(tr ' ' , <<<"${nameservices[*]}")"
  for nameservice in "${nameservices[@]}"; do
    ids=()
    for host in ${namenode_hosts[$nameservice]}; do
      ids+=("nn$((${#ids[@]} + 1))")
      echo "dfs.namenode.rpc-address.$nameservice.${ids[-1]} $host:8020"
      echo "dfs.namenode.http-address.$nameservice.${ids[-1]} $host:$http_port"
    done
    if $large; then suffix=".$nameservice"; fi
    echo "dfs.ha.namenodes.$nameservice $(tr ' ' , <<<"${ids[*]}")"
    echo "dfs.namenode.shared.edits.dir$suffix qjournal://node1:8485;node2:8485;node3:8485/$nameservice"
    echo "dfs.client.failover.proxy.provider.$nameservice" \
      org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider
  done
  printf '%s\n' "dfs.journalnode.edits.dir $edits_dir" "dfs.ha.fencing.methods sshfence" "dfs.replication 1" \
    "dfs.ha.fencing.ssh.private-key-files $user_home/.ssh/id_rsa" "dfs.ha.automatic-failover.enabled true" \
    "dfs.ha.zkfc.rs.self-fencing true"
  if $kerberos; then kerberos_hdfs_settings; fi
}

core_settings() {
  printf '%s\n' "fs.defaultFS hdfs://nsd1907" "hadoop.tmp.dir $data_dir" "ha.zookeeper.quorum node3:2181"
  if $kerberos; then kerberos_core_settings; fi
}

write_configuration() {
  # The web servers require these directories on the class path, and the jars from Maven do not contain them.
  mkdir -p "$1"/webapps/{hdfs,journal,datanode,static}
  hdfs_settings | to_site_file >"$1/hdfs-site.xml"
  core_settings | to_site_file >"$1/core-site.xml"
  printf '%s\n' "dataDir=$data_dir/zookeeper" clientPort=2181 tickTime=2000 admin.enableServer=false \
    '4lw.commands.whitelist=*' >"$1/zoo.cfg"
  printf 'export %s\n' JAVA_HOME=/usr/lib/jvm/java "HADOOP_CONF_DIR=$conf_dir" \
    "HADOOP_OPTS=\"${JVM_OPTIONS[*]} -Dhadoop.log.file=\${HADOOP_LOGFILE:-hadoop.log}\"" >"$1/hadoop-env.sh"
  cat >"$1/log4j.properties" <<'EOF'
hadoop.root.logger=WARN,console
log4j.rootLogger=${hadoop.root.logger}
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.target=System.err
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d{ISO8601} %p %c{2}: %m%n
log4j.appender.RFA=org.apache.log4j.FileAppender
log4j.appender.RFA.File=${hadoop.log.dir}/${hadoop.log.file}
log4j.appender.RFA.layout=org.apache.log4j.PatternLayout
log4j.appender.RFA.layout.ConversionPattern=%d{ISO8601} %p %c{2}: %m%n
log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=WARN
log4j.logger.org.apache.hadoop.util.NativeCodeLoader=ERROR
EOF
}

install_hadoop() {
  local root="$WORK/$1/root" daemon daemons=()
  mkdir -p "$root"{"$hadoop_home"/{bin,sbin,etc},"$conf_dir","$data_dir","$edits_dir","$log_dir"}
  install "$repository/tests/hadoop/hdfs" "$root$hadoop_home/bin"
  install "$repository"/tests/hadoop/hadoop-daemon{,s}.sh "$root$hadoop_home/sbin"
  write_configuration "$root$conf_dir"
  [ "$style" = bigtop ] || return 0

  ln -s "$conf_dir" "$root$hadoop_home/etc/hadoop"
  ln -s "$hadoop_home/bin/hdfs" "$root/usr/bin/hdfs"
  printf 'export %s\n' "HADOOP_LOG_DIR=$log_dir" HADOOP_PID_DIR=/run/hadoop-hdfs >>"$root$conf_dir/hadoop-env.sh"
  echo 'd /run/hadoop-hdfs 755 hdfs hdfs' >"$root/etc/tmpfiles.d/hadoop-hdfs.conf"
  chroot "$root" useradd --system --user-group --home-dir "$user_home" --shell /bin/bash hdfs
  install_ssh_key "$root$user_home"
  chroot "$root" chown -R hdfs: "$user_home" "${edits_dir%/*}" "$log_dir"
  if [[ "$1" == node[123] ]]; then daemons+=(journalnode); fi
  if [[ "${namenode_hosts[*]}" == *"$1"* ]]; then daemons+=(namenode zkfc); fi
  if [ "$1" = node3 ]; then daemons+=(datanode zookeeper); fi
  for daemon in "${daemons[@]}"; do
    cat >"$root/lib/systemd/system/$(unit_of "$daemon").service" <<EOF
[Unit]
Description=Hadoop $daemon
Wants=network-online.target
After=network-online.target

[Service]
Type=forking
User=hdfs
Group=hdfs
PIDFile=/run/hadoop-hdfs/hadoop-hdfs-$daemon.pid
ExecStart=/usr/bin/hdfs --config $conf_dir --daemon start $daemon
ExecStop=/usr/bin/hdfs --config $conf_dir --daemon stop $daemon
SuccessExitStatus=143

[Install]
WantedBy=multi-user.target
EOF
  done
}

unit_of() { if [ "$1" = zookeeper ]; then echo zookeeper-server; else echo "hadoop-hdfs-$1"; fi; }

# start_daemon HOST DAEMON
start_daemon() {
  if [ "$style" = bigtop ]; then
    on_host "$1" systemctl --quiet enable --now "$(unit_of "$2")"
  else
    on_host "$1" "$hadoop_home/sbin/hadoop-daemon.sh" start "$2" >/dev/null
  fi
}

run_hdfs() {
  local output
  output="$(on_host "$1" runuser -u "$user" -- env --chdir / "$hadoop_home/bin/hdfs" "${@:2}" 2>&1)" ||
    fail "hdfs ${*:2} failed on $1: $output"
}

wait_for_port() { wait_until "$1 listens on port $2" nc -z -w 2 "$1" "$2"; }

namenode_state() {
  curl --silent --max-time 10 "http://$1:$http_port/jmx?qry=Hadoop:service=NameNode,name=NameNodeStatus" |
    grep -oP '"State" *: *"\K(active|standby)' || echo unknown
}

has_state() { [ "$(namenode_state "$1")" = "$2" ]; }

start_hadoop() {
  local host nameservice
  start_daemon node3 zookeeper
  for host in node{1..3}; do start_daemon "$host" journalnode; done
  wait_for_port node3 2181
  for nameservice in "${nameservices[@]}"; do
    run_hdfs "${namenode_hosts[$nameservice]%% *}" zkfc -formatZK -nonInteractive
  done
  for host in node{1..3}; do wait_for_port "$host" 8485; done
  start_daemon node3 datanode
  in_parallel start_nameservice "${nameservices[@]}"
}

start_nameservice() {
  local first standbys host
  read -r first standbys <<<"${namenode_hosts[$1]}"
  run_hdfs "$first" namenode -format -nonInteractive -clusterId hosts
  for host in $standbys; do
    tar -C "$WORK/$first/root$data_dir" -c dfs/name | on_host "$host" runuser -u "$user" -- tar -C "$data_dir" -x
  done
  for host in $first $standbys; do start_daemon "$host" namenode; done
  start_daemon "$first" zkfc
  wait_until "the NameNode on $first is active" has_state "$first" active
  for host in $standbys; do start_daemon "$host" zkfc; done
  for host in $standbys; do
    wait_until "the ZKFC on $host has joined the election" \
      grep -q 'to standby state' "$WORK/$host/root$log_dir/hadoop-$user-zkfc-$host.log"
  done
}

start_client() {
  is_empty /sys/fs/cgroup/client || fail "the client is already running"
  rm -rf "$WORK/client"
  mkdir "$WORK/client"
  write_configuration "$WORK/client"
  javac "${JVM_OPTIONS[@]/#/-J}" --release 11 -encoding UTF-8 -proc:none -cp "$jars/*" -d "$WORK/client" "$parts/../WritingClient.java"
  if $kerberos; then log_in_client; fi
  spawn_in /sys/fs/cgroup/client "$WORK/client/log" env HADOOP_USER_NAME="$user" KRB5CCNAME="$WORK/client/ticket" \
    "$java_home/bin/java" "${JVM_OPTIONS[@]}" "-Djava.security.krb5.conf=$WORK/krb5.conf" \
    -cp "$WORK/client:$jars/*" WritingClient "$WORK/client" "${nameservices[@]}"
  check_client >/dev/null
}

has_client_reported_or_exited() { [ ! -e "$WORK/client/request" ] || is_empty /sys/fs/cgroup/client; }

check_client() {
  [ -d "$WORK/client" ] || fail "the client has not been started"
  touch "$WORK/client/request"
  wait_until "the client has completed another write" has_client_reported_or_exited
  is_populated /sys/fs/cgroup/client || fail "the client has failed: $(tail -n 50 "$WORK/client/log")"
  cat "$WORK/client/report"
}

stop_client() {
  check_client
  remove_cgroup /sys/fs/cgroup/client
  rm -r "$WORK/client"
}
