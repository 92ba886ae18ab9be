# A complete HA cluster for experiments on one machine: three JournalNodes, two NameNodes with a controller each,
# one DataNode and one ZooKeeper server. See docs/containers.md for commands to try.
name: hdfs-ha

x-conf: &conf "./conf:/etc/hadoop/conf:ro"

x-journalnode: &journalnode
  image: journalnode:0.4.0
  # If all JournalNodes are restarted at once, the last node must wait until two nodes have restarted in turn.
  command: [-D, dfs.journalnode.restart.shutdown-wait=60s]
  restart: unless-stopped
  # A JournalNode delays its shutdown for up to 60 s to preserve the quorum, and for 10 s more if its disk hangs.
  stop_grace_period: 80s

x-hadoop: &hadoop
  image: apache/hadoop:3.4.1
  depends_on:
    own-volumes: {condition: service_completed_successfully}
    copy-tools: {condition: service_completed_successfully}
  restart: unless-stopped

x-controller: &controller
  image: zkfc-rs:0.4.0
  # The controller exits if the znodes do not exist yet, so restart it until a NameNode has created them.
  restart: unless-stopped

services:
  zookeeper:
    image: zookeeper:3.8
    # The active NameNode's controller writes every 2 s, and by default ZooKeeper never deletes its transaction logs.
    environment: {ZOO_AUTOPURGE_PURGEINTERVAL: "24", ZOO_AUTOPURGE_SNAPRETAINCOUNT: "3"}
    restart: unless-stopped
  # Copies zkfc-rs to a shared volume, so that the NameNode containers can run `zkfc-rs bootstrap`.
  copy-tools:
    image: zkfc-rs:0.4.0
    user: root
    entrypoint: [cp, --remove-destination, /usr/bin/zkfc-rs, /mnt/tools/]
    volumes: ["tools:/mnt/tools"]
  # A new Docker volume belongs to root if its mount point does not exist in the image, so change the owner.
  own-volumes:
    image: apache/hadoop:3.4.1
    user: root
    entrypoint: [chown, hadoop, /volumes/0, /volumes/1, /volumes/2]
    volumes: ["namenode-0:/volumes/0", "namenode-1:/volumes/1", "datanode:/volumes/2"]

  # The addresses are fixed, because a restarted container can get a new address, and the JVM caches the old one for 30 s.
  # The aliases keep site files working that list the JournalNodes as journalnode-N.journalnode.
  journalnode-0:
    <<: *journalnode
    volumes: [*conf, "journalnode-0:/var/hadoop"]
    networks: {default: {ipv4_address: 172.28.55.10, aliases: [journalnode-0.journalnode]}}
  journalnode-1:
    <<: *journalnode
    volumes: [*conf, "journalnode-1:/var/hadoop"]
    networks: {default: {ipv4_address: 172.28.55.11, aliases: [journalnode-1.journalnode]}}
  journalnode-2:
    <<: *journalnode
    volumes: [*conf, "journalnode-2:/var/hadoop"]
    networks: {default: {ipv4_address: 172.28.55.12, aliases: [journalnode-2.journalnode]}}

  # host-0 and host-1 own the NameNodes' network addresses, so an address stays reachable when its NameNode is killed.
  # To suspend a hung or partitioned NameNode (self-fencing), a controller needs the same user, the same group and the
  # same PID namespace as its NameNode. conf/hdfs-site.xml turns self-fencing on, and names its risk.
  host-0:
    <<: *hadoop
    entrypoint: [sleep, infinity]
    init: true
    ports: ["127.0.0.1:9870:9870"]
    networks: {default: {aliases: [namenode-0.namenode]}}
  namenode-0:
    <<: *hadoop
    user: "1000:1000"
    command: [bash, /etc/hadoop/conf/namenode.sh]
    environment: {HADOOP_CONF_DIR: /etc/hadoop/conf, NAMENODE: namenode-0}
    volumes: [*conf, "tools:/mnt/tools:ro", "namenode-0:/var/hadoop"]
    network_mode: service:host-0
    pid: service:host-0
  zkfc-0:
    <<: *controller
    command: [-D, dfs.ha.namenode.id=namenode-0]
    volumes: [*conf]
    network_mode: service:host-0
    pid: service:host-0

  host-1:
    <<: *hadoop
    entrypoint: [sleep, infinity]
    init: true
    ports: ["127.0.0.1:9871:9870"]
    networks: {default: {aliases: [namenode-1.namenode]}}
  namenode-1:
    <<: *hadoop
    user: "1000:1000"
    command: [bash, /etc/hadoop/conf/namenode.sh]
    environment: {HADOOP_CONF_DIR: /etc/hadoop/conf, NAMENODE: namenode-1}
    volumes: [*conf, "tools:/mnt/tools:ro", "namenode-1:/var/hadoop"]
    network_mode: service:host-1
    pid: service:host-1
  zkfc-1:
    <<: *controller
    command: [-D, dfs.ha.namenode.id=namenode-1]
    volumes: [*conf]
    network_mode: service:host-1
    pid: service:host-1

  datanode:
    <<: *hadoop
    command: [hdfs, datanode]
    environment: {HADOOP_CONF_DIR: /etc/hadoop/conf}
    volumes: [*conf, "datanode:/var/hadoop"]

networks:
  default:
    ipam:
      config: [{subnet: 172.28.55.0/24, ip_range: 172.28.55.128/25}]

volumes:
  tools:
  journalnode-0:
  journalnode-1:
  journalnode-2:
  namenode-0:
  namenode-1:
  datanode:
