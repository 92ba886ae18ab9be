#!/usr/bin/env bash
# Bootstraps and starts the NameNode with the ID $NAMENODE. Expects a copy of zkfc-rs in the volume /mnt/tools.
set -e
PATH="$PATH:/mnt/tools"
zkfc-rs bootstrap -D "dfs.ha.namenode.id=$NAMENODE"
exec hdfs namenode -D "dfs.ha.namenode.id=$NAMENODE"
