#!/usr/bin/env bash
# zkfc-rs runs this script to fence a NameNode that does not respond. The script succeeds only if the host refuses
# connections to the NameNode's port. A timeout does not count as success, because the NameNode may still be running
# behind a network partition.
#
# The failover waits for this script, so the timeout is short. The zkfc-rs image has no `timeout` program.
TIMEOUT_SECONDS=2
LC_ALL=C bash -c 'echo $$; exec 3<>"/dev/tcp/$target_host/$target_port"' 2>&1 | {
  read -r probe_pid
  read -r -d '' -t "$TIMEOUT_SECONDS" answer
  if [ $? -gt 128 ]; then
    kill "$probe_pid"
    answer="no response within $TIMEOUT_SECONDS s"
  fi
  echo "$target_host:$target_port: ${answer:-the port is still open}"
  [[ "$answer" == *"Connection refused"* ]]
}
