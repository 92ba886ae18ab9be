#!/usr/bin/env bash
# Replaces the outdated pods of a StatefulSet of kubernetes.yaml, in the namespace of kubectl's current context.
#   replace-pods.sh journalnode|namenode
# A pod that may be serving is replaced only if both the PodDisruptionBudget and the daemons confirm that HDFS can spare
# the pod. Until then, the script waits without a timeout. You can interrupt it, and run it again later.

# This script must work with the bash 3.2 of macOS.
set -euo pipefail
[[ "$*" == journalnode || "$*" == namenode ]] || { sed -n '2,5s/^# //p' "$0" >&2; exit 2; }
name="$1"

field() { kubectl get "statefulset/$name" --output "jsonpath={$1}"; }
in_pod() { kubectl exec "$1" --container "$name" -- "${@:2}"; }

# Prints NAME,UID,VERSION,DELETION_TIME,RUNNING_CONTAINERS for each pod that has an old template.
outdated_pods() {
  local columns='{.metadata.name},{.metadata.uid},{.metadata.resourceVersion},{.metadata.deletionTimestamp}'
  kubectl get pods --selector "app=$name,controller-revision-hash!=$revision" \
    --output "jsonpath={range .items[*]}$columns"',{.status.containerStatuses[?(@.state.running)].name}{"\n"}{end}'
}

# responds_with STATUS POD PORT PATH
responds_with() {
  in_pod "$2" bash -c "exec 3<>/dev/tcp/127.0.0.1/$3 && printf 'GET $4 HTTP/1.0\r\n\r\n' >&3 &&
    read -t 5 _ status _ <&3 && [ \$status = $1 ]"
}

# is_stopped CONTAINER: the pod's status may be stale, so an attempt to enter the container must confirm the status.
# Other errors prove nothing, because containers keep running while their kubelet is unreachable.
is_stopped() {
  local absent='container not found|does not have a host assigned|in a completed pod' error
  [[ " $running " != *" $1 "* ]] || return 1
  ! error="$(kubectl exec "$pod" --container "$1" -- true 2>&1)" || return 1
  [[ "$error" =~ $absent ]] || { echo "cannot confirm that $1 has stopped: $error"; return 1; }
}

# A pod that is not ready may still be serving. A pod is out of service only if its daemon is not running, or if its
# NameNode is a standby that has no controller to promote it.
is_out_of_service() {
  is_stopped "$name" ||
    { [ "$name" = namenode ] && is_stopped zkfc && responds_with 405 "$pod" 9870 /isActive 2>/dev/null; }
}

# Tries the Hadoop client of each NameNode pod.
small_write() {
  local client
  for client in $(kubectl get pods --selector app=namenode --output name); do
    kubectl exec "$client" --container namenode -- \
      timeout 30 sh -c 'hdfs dfs -mkdir -p /.ok-to-stop && hdfs dfs -rmdir /.ok-to-stop' && return
  done
}

# Only a new edit shows that the NameNode can use the other JournalNodes. If the write fails, the standby's next roll does.
can_spare_journalnode() {
  local report
  report="$(in_pod "$pod" journalnode ok-to-stop)" && return
  [[ "$(in_pod "$pod" journalnode ok-to-stop --json)" == *'"needs_write":true'* ]] || { echo "$report"; return 1; }
  { sleep 2; small_write; } >/dev/null 2>&1 &
  in_pod "$pod" journalnode ok-to-stop --wait --timeout 200
}

# The budget is not enough, because Kubernetes shows the pods of a lost node as ready for almost a minute.
is_ok_to_stop() {
  local index
  if [ "$name" = journalnode ]; then can_spare_journalnode; return; fi
  for ((index = 0; index < replicas; index++)); do
    [ "$name-$index" = "$pod" ] || responds_with 200 "$name-$index" 8029 /ready ||
      { echo "$name-$index did not confirm that it is ready"; return 1; }
  done
}

# evict [QUERY]: the UID protects a new pod that has taken the name in the meantime.
evict() {
  printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"},
    "deleteOptions": {"preconditions": {"uid": "%s"}}}' "$pod" "$uid" |
    kubectl create --raw "$pods_url/$pod/eviction${1:-}" --filename - >/dev/null
}

replace() {
  if is_out_of_service; then
    # The budget refuses every eviction if all pods are broken. The version protects a pod that has started meanwhile.
    printf '{"preconditions": {"resourceVersion": "%s"}}' "$version" |
      kubectl delete --raw "$pods_url/$pod" --filename - >/dev/null
  else
    # The dry run fails until the previous replacement is complete, so the daemons never count on an evicted pod.
    evict '?dryRun=All' && is_ok_to_stop && evict
  fi
}

pods_url="/api/v1/namespaces/$(field .metadata.namespace)/pods"
# Without the budget, every eviction would succeed at once.
kubectl get "poddisruptionbudget/$name" >/dev/null
kubectl wait --for "jsonpath={.status.observedGeneration}=$(field .metadata.generation)" "statefulset/$name" >/dev/null
replicas="$(field .spec.replicas)"
reported=()
while true; do
  # The template may be corrected while the script waits.
  revision="$(field .status.updateRevision)"
  pods="$(outdated_pods)"
  [ -n "$pods" ] || break
  while IFS=, read -r pod uid version deleted running; do
    if [ -n "$deleted" ] || refusal="$(replace 2>&1)"; then outcome="is being replaced"; else outcome="must wait: $refusal"; fi
    [ "${reported[${pod##*-}]:-}" = "$outcome" ] || echo "$pod $outcome"
    reported[${pod##*-}]="$outcome"
  done <<<"$pods"
  sleep 2
done
echo "waiting until all pods are ready; if you change the template again, restart this script"
until [ "$(field .status.updatedReplicas) $(field .status.readyReplicas)" = "$replicas $replicas" ]; do sleep 2; done
