#!/usr/bin/env bash
# Replaces the outdated pods of a StatefulSet of kubernetes.yaml, in the namespace of kubectl's current context.
#   replace-pods.sh journalnode|namenode
# The pods are evicted rather than deleted, so the PodDisruptionBudget refuses a replacement while another pod is not
# ready. The script then waits without a timeout. You can interrupt it, and run it again later.
set -euo pipefail
[[ $# -eq 1 && "$1" != -* ]] || { sed -n '2,5s/^# \?//p' "$0" >&2; exit 2; }
name="$1"

field() { kubectl get "statefulset/$name" --output "jsonpath={$1}"; }

# Prints NAME:UID for each pod that has an old template.
outdated_pods() {
  kubectl get pods --selector "app=$name,controller-revision-hash!=$revision" \
    --output 'jsonpath={range .items[*]}{.metadata.name}:{.metadata.uid}{"\n"}{end}'
}

# evict NAME UID: the UID protects a new pod that has taken the name in the meantime.
evict() {
  printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"},
    "deleteOptions": {"preconditions": {"uid": "%s"}}}' "$1" "$2" |
    kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - >/dev/null
}

namespace="$(field .metadata.namespace)"
# Without the budget, every eviction would succeed at once.
kubectl get "poddisruptionbudget/$name" >/dev/null
kubectl wait --for "jsonpath={.status.observedGeneration}=$(field .metadata.generation)" "statefulset/$name" >/dev/null
revision="$(field .status.updateRevision)"
declare -A reported
while true; do
  pods="$(outdated_pods)"
  [ -n "$pods" ] || break
  for pod in $pods; do
    if refusal="$(evict "${pod%:*}" "${pod#*:}" 2>&1)"; then outcome="is being replaced"; else outcome="must wait: $refusal"; fi
    [ "${reported[$pod]:-}" = "$outcome" ] || echo "${pod%:*} $outcome"
    reported[$pod]="$outcome"
  done
  sleep 2
done
echo "waiting until all pods are ready"
until [ "$(field .status.updatedReplicas) $(field .status.readyReplicas)" = "$(field .spec.replicas) $(field .spec.replicas)" ]; do
  sleep 2
done
