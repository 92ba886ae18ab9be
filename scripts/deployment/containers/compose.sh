# shellcheck shell=bash
# The scenario for docs/examples/compose.yaml. Docker Compose runs the containers through podman's Docker API.
# docs/design/containers.md promises a failover within this many seconds after a host is lost.
HOST_LOSS_TIMEOUT=30

docker() { on_node 1 docker --host unix:///run/podman/podman.sock "$@"; }
compose() { docker compose --progress quiet --project-directory /shared/examples "$@"; }

zkfc_rs() { docker exec hdfs-ha-zkfc-0-1 zkfc-rs "$@"; }
journalnode() { docker exec hdfs-ha-journalnode-0-1 journalnode "$@"; }
in_writer() { docker exec writer "$@"; }
writer_log() { docker logs writer 2>&1; }
namenode_processes() { docker inspect --format '{{.State.Pid}} {{.State.StartedAt}}' hdfs-ha-namenode-{0,1}-1; }
save_container_logs() {
  compose logs --timestamps &>"$WORK/logs/compose.log"
  writer_log >"$WORK/logs/writer.log"
}

start_podman() {
  local image
  step "starting podman"
  boot_node 1
  # The node's cgroup has no pids controller.
  write_on_node 1 /etc/containers/containers.conf <<END
[containers]
pids_limit = 0
log_driver = "k8s-file"
END
  # Without an upstream server, podman's DNS server does not wait for one when a name is unknown.
  write_on_node 1 /etc/resolv.conf </dev/null
  on_node 1 systemctl start podman.socket
  for image in "$WORK"/shared/images/*; do docker load --input "${image#"$WORK"}" >/dev/null; done
}

kill_active_namenode() {
  local standby
  step "killing the active NameNode"
  standby="$(standby_namenode)"
  compose kill "$(active_namenode)"
  await_writes
  [ "$(active_namenode)" = "$standby" ] || fail "$standby did not become active"
  compose up --detach
  remember_namenodes
  await_namenodes
  assert_healthy
  journalnode history --limit 1 >/dev/null || fail "journalnode history does not work in the container"
}

# in_network_of PID COMMAND…: runs a program of the node in the network namespace of a container.
in_network_of() { on_node 1 nsenter --net --target "$@"; }
host_process() { docker inspect --format '{{.State.Pid}}' "hdfs-ha-host-${1#namenode-}-1"; }

# Queries the controller directly, because `zkfc-rs status` would wait for the lost host.
is_primary() {
  in_network_of "$1" bash -c 'exec 3<>/dev/tcp/127.0.0.1/8029 &&
    printf "GET /primary HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n" >&3 && head -n 1 <&3 | grep " 200"'
}

# The host drops all packets, so each connection attempt and fence.sh run until their timeouts.
lose_active_host() {
  local active lost survivor start elapsed
  step "losing the active NameNode's host"
  await_self_fencing
  active="$(active_namenode)"
  lost="$(host_process "$active")" survivor="$(host_process "$(standby_namenode)")"
  start=$SECONDS
  in_network_of "$lost" nft --file - <<END
add table inet lost
add chain inet lost incoming { type filter hook input priority 0; policy drop; }
add chain inet lost outgoing { type filter hook output priority 0; policy drop; }
END
  compose kill "$active"
  await 150 "the standby to become active" is_primary "$survivor"
  elapsed=$((SECONDS - start))
  echo "active $elapsed s after the host was lost"
  [ "$elapsed" -le $HOST_LOSS_TIMEOUT ] || fail "the failover took more than $HOST_LOSS_TIMEOUT s"
  in_network_of "$lost" nft delete table inet lost
  compose up --detach
  remember_namenodes
  await_namenodes
  assert_healthy
}

# Runs the JournalNodes without the example's shutdown wait and grace period. Any write without a quorum aborts a
# NameNode, so no client runs, and the standby, which requests rolls, is stopped.
stop_and_start_with_defaults() {
  local file="$WORK/shared/examples/compose.yaml" node standby active process
  step "stopping and starting all JournalNodes with the engine's default grace period"
  sed -i -e /shutdown-wait=/d -e /stop_grace_period/d "$file"
  for node in journalnode-{0,1,2}; do
    compose up --detach --no-deps "$node"
    await_in_sync 3 200
  done
  standby="$(standby_namenode)" active="hdfs-ha-$(active_namenode)-1"
  compose stop "$standby"
  process="$(docker inspect --format '{{.State.StartedAt}}' "$active")"
  compose stop journalnode-{0,1,2}
  [ "$(docker inspect --format '{{.State.ExitCode}}' hdfs-ha-journalnode-{0,1,2}-1 | xargs)" = "143 143 143" ] ||
    fail "the engine has killed a JournalNode"
  compose start journalnode-{0,1,2}
  compose exec -T datanode hdfs dfs -mkdir /after-the-restart
  [ "$(docker inspect --format '{{.State.StartedAt}}' "$active")" = "$process" ] || fail "the active NameNode has exited"
}

test_compose() {
  start_podman
  step "first start"
  cp -r docs/examples "$WORK/shared"
  compose up --detach
  await_namenodes
  await_self_fencing
  compose run --detach --no-deps --name writer datanode hdfs WritingClient /tmp ns1 >/dev/null
  remember_namenodes
  assert_healthy
  step "storing a file on the DataNode"
  compose exec -T datanode hdfs dfs -put /etc/hadoop/conf/core-site.xml /file
  step "restarting all JournalNodes at once"
  compose restart --timeout 80 journalnode-{0,1,2}
  assert_healthy
  step "replacing a JournalNode container"
  compose up --detach --force-recreate journalnode-1
  assert_healthy
  step "zkfc-rs failover"
  fail_over
  assert_healthy
  kill_active_namenode
  lose_active_host
  verify_writes
  docker rm --force writer >/dev/null
  stop_and_start_with_defaults
  compose down --volumes
}
