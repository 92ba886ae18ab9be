#!/usr/bin/env bash
# zkfc-rs runs this script to fence a NameNode that does not respond. The script succeeds only if the host refuses
# connections to the NameNode's port. A timeout does not count as success, because the NameNode may still be running
# behind a network partition.
answer="$(LC_ALL=C bash -c 'exec 3<>"/dev/tcp/$target_host/$target_port"' 2>&1)"
echo "$target_host:$target_port: ${answer:-the port is still open}"
[[ "$answer" == *"Connection refused"* ]]
