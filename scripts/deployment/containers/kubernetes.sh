# shellcheck shell=bash
# The scenarios for docs/examples/kubernetes.yaml.
. scripts/deployment/containers/kubernetes-cluster.sh
# A replaced pod must be in sync well within the default shutdown wait of 20 s.
REPLACEMENT_TIMEOUT=15
# A slower write has waited for fencing or for a DNS cache, which no planned operation should require.
WRITE_TIMEOUT=25
# How long a rollout is watched that must not proceed.
REFUSAL_PERIOD=20

zkfc_rs() { kubectl exec namenode-0 --container zkfc -- zkfc-rs "$@"; }
journalnode() { kubectl exec journalnode-0 -- journalnode "$@"; }
in_writer() { kubectl exec writer -- "$@"; }
writer_log() { kubectl logs writer; }
namenode_containers() {
  kubectl get pods --selector app=namenode --output json |
    jq '[.items[].status.containerStatuses[] | select(.name == "namenode")]'
}
namenode_processes() { namenode_containers | jq --compact-output 'map({containerID, state})'; }
example_image() { grep -m1 -oP "image: \K$1:\S+" docs/examples/compose.yaml; }
replace_pods() { KUBECONFIG="$WORK/shared/kubeconfig" PATH="$KUBERNETES/bin:$PATH" KUBECACHEDIR="$WORK/kubectl" \
  timeout "${2:-500}" docs/examples/replace-pods.sh "$1"; }
pod_field() { kubectl get pod "$1" --output "jsonpath={$2}"; }

# delete_pods SELECTION [OPTION...]: deletes pods, and waits until they are gone. SELECTION is a name or a selector.
# kubectl's own wait can hang if a StatefulSet creates a pod with the same name at once.
delete_pods() {
  local uids
  uids="$(kubectl get pods "$1" --no-headers --output custom-columns=UID:.metadata.uid)"
  kubectl delete pods "$1" --wait=false "${@:2}" >/dev/null
  await 300 "the deletion of $1" are_gone "$uids"
}

are_gone() {
  local present
  present="$(kubectl get pods --no-headers --output custom-columns=UID:.metadata.uid,NAME:.metadata.name)" || return 1
  ! grep --fixed-strings "$1" <<<"$present"
}

start_writer() {
  kubectl create --filename - >/dev/null <<END
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  nodeName: node1
  restartPolicy: Never
  containers:
    - name: writer
      image: $(example_image apache/hadoop)
      command: [hdfs, WritingClient, /tmp, ns1]
      env: [{name: HADOOP_CONF_DIR, value: /etc/hadoop/conf}]
      volumeMounts: [{name: conf, mountPath: /etc/hadoop/conf}]
  volumes: [{name: conf, configMap: {name: hadoop-conf}}]
END
  kubectl wait --for condition=Ready pod/writer --timeout 120s >/dev/null
}

# deploy EXAMPLES_DIRECTORY. The only pod on node3 is journalnode-2.
deploy() {
  local index
  step "first start"
  for index in 0 1 2; do create_volume $((index + 1)) "edits-journalnode-$index"; done
  for index in 0 1; do create_volume $((index + 1)) "image-namenode-$index"; done
  kubectl run zookeeper --image "$(example_image zookeeper)" --overrides '{"spec": {"nodeName": "node1"}}' >/dev/null
  kubectl expose pod zookeeper --port 2181 >/dev/null
  kubectl create configmap hadoop-conf --from-file "$1/conf" >/dev/null
  kubectl apply --filename "$1/kubernetes.yaml" >/dev/null
  await 400 "the NameNodes" kubectl wait --for jsonpath=.status.readyReplicas=2 statefulset/namenode
  await_namenodes
  start_writer
  remember_namenodes
  assert_healthy
}

replace_one_journalnode() {
  local old_address start
  step "replacing a JournalNode pod"
  old_address="$(pod_field journalnode-1 .status.podIP)"
  start=$SECONDS
  delete_pods journalnode-1
  await_in_sync 3
  echo "in sync $((SECONDS - start)) s after kubectl delete"
  [ $((SECONDS - start)) -le $REPLACEMENT_TIMEOUT ] || fail "the replacement took more than $REPLACEMENT_TIMEOUT s"
  [ "$(pod_field journalnode-1 .status.podIP)" != "$old_address" ] || fail "the pod's address did not change"
  assert_healthy
}

delete_all_journalnodes() {
  step "deleting all JournalNode pods at once"
  delete_pods --selector=app=journalnode
  assert_healthy
}

roll_out_journalnodes() {
  roll_out_while_first_pod_is_down journalnode journalnode-{1,2}
  step "the rest of the rollout"
  replace_pods journalnode
  assert_healthy
}

await_new_namenodes() {
  replace_pods namenode
  await_namenodes
  await_self_fencing
  [ "$(namenode_containers | jq 'map(.restartCount) | add')" = 0 ] || fail "a new NameNode has exited"
  remember_namenodes
  assert_healthy
}

roll_out_namenodes() {
  roll_out_while_first_pod_is_down namenode namenode-1
  step "the rest of the rollout"
  await_new_namenodes
}

describe_pods() { kubectl get pods "$@" --output custom-columns=UID:.metadata.uid,DELETED:.metadata.deletionTimestamp; }

# assert_rollout_waits STATEFULSET MESSAGE POD...: the pods must survive.
assert_rollout_waits() {
  local pods status=0 log="$WORK/logs/replace-pods-$1.log"
  pods="$(describe_pods "${@:3}")"
  kubectl rollout restart "statefulset/$1" >/dev/null
  replace_pods "$1" $REFUSAL_PERIOD >"$log" || status=$?
  [ "$(describe_pods "${@:3}")" = "$pods" ] || fail "replace-pods.sh deleted a pod that had to stay: $(cat "$log")"
  [ $status -eq 124 ] || fail "replace-pods.sh exited with status $status instead of waiting"
  grep -q "$2" "$log" || fail "replace-pods.sh did not print '$2': $(cat "$log")"
}

# roll_out_while_first_pod_is_down STATEFULSET POD...: the other pods must survive. Pod 0 has its volume on node1.
roll_out_while_first_pod_is_down() {
  step "rollout of $1 while $1-0 is down"
  kubectl cordon node1 >/dev/null
  delete_pods "$1-0"
  await 60 "a Pending pod" kubectl wait --for jsonpath=.status.phase=Pending "pod/$1-0"
  assert_rollout_waits "$1" "^$1-1 must wait.*disruption budget" "${@:2}"
  await_writes
  kubectl uncordon node1 >/dev/null
}

# The kubelet stops first, so Kubernetes still shows journalnode-1 and namenode-1 as ready after they have been killed.
roll_out_after_node_loss() {
  step "rollouts just after node2 is lost"
  [ "$(active_namenode)" = namenode-0 ] || fail_over
  on_node 2 systemctl stop kubelet kube-proxy
  on_node 2 sh -c 'ctr --namespace k8s.io tasks list --quiet | xargs -n 1 ctr --namespace k8s.io tasks kill --signal KILL' \
    2>/dev/null || true # A container may already have exited together with its pod's first process.
  assert_rollout_waits journalnode 'journalnode-0:8485 must NOT be stopped' journalnode-{0,1,2} &
  assert_rollout_waits namenode 'namenode-1 did not confirm' namenode-0
  wait $!
  await_writes
  on_node 2 systemctl reset-failed
  start_kubelet 2
  await_in_sync 3
}

# patch_container STATEFULSET CONTAINER JSON_MEMBERS
patch_container() {
  kubectl patch "statefulset/$1" --patch '{"spec": {"template": {"spec": {"containers": [{"name": "'"$2\", $3"'}]}}}}' >/dev/null
}

# break_all_pods STATEFULSET CONTAINER JSON_MEMBERS CONDITION: gives all pods a faulty template, waits until their
# containers' statuses meet the jq condition, and then corrects the template.
break_all_pods() {
  step "correcting a template that has $3 for all $2 containers"
  patch_container "${@:1:3}"
  delete_pods "--selector=app=$1" --grace-period 1
  await 120 "the faulty pods" containers_match "$1" "$2" "$4"
  kubectl rollout undo "statefulset/$1" >/dev/null
}

containers_match() {
  kubectl get pods --selector "app=$1" --output json |
    jq --exit-status "[.items[].status.containerStatuses[] | select(.name == \"$2\") | $3] | length > 1 and all"
}

# HDFS is down during these cases, so the client is stopped first. The new JournalNodes may not be ready until the next
# roll, two minutes later, aborts the NameNode that has lost its quorum.
correct_faulty_templates() {
  kubectl delete pod writer --grace-period 1 >/dev/null
  break_all_pods namenode zkfc '"args": ["--unknown"]' '.restartCount > 1'
  replace_pods namenode
  await_namenodes
  await_in_sync 3
  break_all_pods journalnode journalnode '"args": ["--unknown"]' '.restartCount > 1'
  replace_pods journalnode
  break_all_pods journalnode journalnode '"image": "localhost/missing:1", "imagePullPolicy": "Never"' \
    '.state.waiting.reason == "ErrImageNeverPull"'
  replace_pods journalnode
  await_namenodes
  await_in_sync 3
  # These pods serve although they never become ready.
  break_all_pods journalnode journalnode '"readinessProbe": {"httpGet": {"port": 1}}' .state.running
  assert_rollout_waits journalnode 'disruption budget' journalnode-{0,1,2}
}

has_no_dns_record() {
  local status=0
  kubectl exec namenode-0 --container zkfc -- getent hosts "$1" || status=$?
  [ "$status" -eq 2 ]
}

drain_and_fail_over() {
  step "kubectl drain, then zkfc-rs failover"
  kubectl drain node3 --timeout 120s >/dev/null
  await 60 "a Pending pod" kubectl wait --for jsonpath=.status.phase=Pending pod/journalnode-2
  # A cached record would hide a dependency on the pod's own name.
  await 90 "the pod's DNS record to expire" has_no_dns_record journalnode-2.journalnode
  fail_over
  assert_healthy 2
}

rejoin_with_empty_volume() {
  step "the drained pod returns with an empty volume"
  on_node 3 find /volumes/edits-journalnode-2 -mindepth 1 -delete
  kubectl uncordon node3 >/dev/null
  await 60 "an unformatted JournalNode" status_matches journalnode '.quorums[0].nodes[2].state == "not-formatted"'
  kubectl exec journalnode-2 -- journalnode rejoin >/dev/null
  # The rejoin takes 2 minutes. If the pod were ready during that time, a rollout would break the quorum.
  if kubectl wait --for condition=Ready pod/journalnode-2 --timeout 60s &>/dev/null; then
    fail "journalnode-2 is ready before it has rejoined the quorum"
  fi
  kubectl wait --for condition=Ready pod/journalnode-2 --timeout 240s >/dev/null
  assert_healthy
}

test_kubernetes() {
  start_kubernetes
  deploy docs/examples
  await_self_fencing
  replace_one_journalnode
  delete_all_journalnodes
  roll_out_journalnodes
  drain_and_fail_over
  rejoin_with_empty_volume
  roll_out_namenodes
  verify_writes
  [ "$(slowest_write_millis)" -le $((WRITE_TIMEOUT * 1000)) ] || fail "a write took more than $WRITE_TIMEOUT s"
  roll_out_after_node_loss
  correct_faulty_templates
}
