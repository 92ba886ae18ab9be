---
namespace: hdfs_ha_quorum
name: cluster
version: 0.4.0
description: Migrate a running HDFS cluster to journalnode and zkfc-rs, upgrade them, or roll back
readme: README.md
authors: [The hdfs-ha-quorum contributors]
license: [Apache-2.0]
tags: [infrastructure, storage, linux]
build_ignore: [.ansible, .ansible-lint]
