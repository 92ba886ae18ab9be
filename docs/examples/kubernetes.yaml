# JournalNodes, and NameNode pods that each include a controller. You also need DataNodes, and a ZooKeeper ensemble
# under the name `zookeeper`. Set autopurge.purgeInterval on that ensemble, because the active NameNode's controller
# writes every 2 s. See docs/containers.md for how to apply this file.

# Each JournalNode has its own ClusterIP Service, so that a Pending pod keeps its DNS name and a replaced pod keeps its
# address. A JournalNode is not ready until the NameNode writes to it, so the Services must also route to pods that are
# not ready.
apiVersion: v1
kind: Service
metadata:
  name: journalnode-0
  labels: {component: journalnode-address}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: journalnode-0}
  ports:
    - {name: rpc, port: 8485}
    - {name: http, port: 8480}
---
apiVersion: v1
kind: Service
metadata:
  name: journalnode-1
  labels: {component: journalnode-address}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: journalnode-1}
  ports:
    - {name: rpc, port: 8485}
    - {name: http, port: 8480}
---
apiVersion: v1
kind: Service
metadata:
  name: journalnode-2
  labels: {component: journalnode-address}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: journalnode-2}
  ports:
    - {name: rpc, port: 8485}
    - {name: http, port: 8480}
---
# The headless Service of the StatefulSet gives each running pod a DNS name of its own.
apiVersion: v1
kind: Service
metadata:
  name: journalnode
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: journalnode}
  ports:
    - {name: rpc, port: 8485}
    - {name: http, port: 8480}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: journalnode
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: journalnode}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: journalnode
spec:
  serviceName: journalnode
  replicas: 3
  # Start all pods at once, because a pod is ready only when the NameNode writes to it, and that needs a quorum.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update would delete a pod although another pod is down. Run replace-pods.sh instead.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app: journalnode}
  template:
    metadata:
      labels: {app: journalnode}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: journalnode}
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch}
      # A JournalNode delays its shutdown for up to 60 s to preserve the quorum, and for 10 s more if its disk hangs.
      terminationGracePeriodSeconds: 80
      containers:
        - name: journalnode
          image: journalnode:0.4.0
          # If all pods are deleted at once, the last pod must wait until two pods have been replaced in turn.
          args: [-D, dfs.journalnode.restart.shutdown-wait=60s]
          ports:
            - {name: rpc, containerPort: 8485}
            - {name: http, containerPort: 8480}
          livenessProbe:
            httpGet: {path: /live, port: http}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            # A JournalNode whose journal is not formatted polls its peers before it responds to the probe.
            timeoutSeconds: 5
          resources:
            # With dfs.ha.tail-edits.in-progress, add 84Mi per journal to both values (1.3 times the size of the edit cache).
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: conf, mountPath: /etc/hadoop/conf}
            - {name: edits, mountPath: /var/hadoop}
      volumes:
        - name: conf
          configMap: {name: hadoop-conf}
  volumeClaimTemplates:
    - metadata:
        name: edits
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: namenode
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: namenode}
  ports:
    - {name: rpc, port: 8020}
    - {name: http, port: 9870}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: namenode
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: namenode}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: namenode
  labels: {component: namenode}
spec:
  serviceName: namenode
  replicas: 2
  podManagementPolicy: Parallel
  # A rolling update could delete the only running NameNode. Run replace-pods.sh instead.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app: namenode}
  template:
    metadata:
      labels: {app: namenode}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: namenode}
      # To suspend a hung or partitioned NameNode (self-fencing), the controller needs the same user, the same group and
      # the same PID namespace as the NameNode. Without runAsGroup, each container takes its group from its own image.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
      shareProcessNamespace: true
      initContainers:
        # Copies zkfc-rs to a shared volume, so that the NameNode container can run `zkfc-rs bootstrap`.
        - name: copy-tools
          image: zkfc-rs:0.4.0
          command: [cp, --remove-destination, /usr/bin/zkfc-rs, /mnt/tools/]
          volumeMounts:
            - {name: tools, mountPath: /mnt/tools}
      containers:
        - name: namenode
          image: apache/hadoop:3.4.1
          command: [bash, /etc/hadoop/conf/namenode.sh]
          env:
            - {name: HADOOP_CONF_DIR, value: /etc/hadoop/conf}
            - name: NAMENODE
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: rpc, containerPort: 8020}
            - {name: http, containerPort: 9870}
          # There is no liveness probe, because it would kill the container while `zkfc-rs bootstrap` is waiting for
          # the other pods during the first start.
          readinessProbe:
            tcpSocket: {port: rpc}
            # A rollout or a drain must not delete the other pod while DNS caches still have this pod's old address.
            initialDelaySeconds: 60
          # The controller needs up to 4 s to fail over to the standby, and the NameNode must keep running until then.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 500m, memory: 2Gi}
          volumeMounts:
            - {name: conf, mountPath: /etc/hadoop/conf}
            - {name: tools, mountPath: /mnt/tools}
            - {name: image, mountPath: /var/hadoop}
        - name: zkfc
          image: zkfc-rs:0.4.0
          args: [-D, dfs.ha.namenode.id=$(POD_NAME)]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: zkfc, containerPort: 8019}
            - {name: zkfc-http, containerPort: 8029}
          livenessProbe:
            httpGet: {path: /live, port: zkfc-http}
          readinessProbe:
            httpGet: {path: /ready, port: zkfc-http}
          resources:
            requests: {cpu: 50m, memory: 32Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: conf, mountPath: /etc/hadoop/conf}
      volumes:
        - name: conf
          configMap: {name: hadoop-conf}
        - name: tools
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: image
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
