#!/usr/bin/env bash
# Runs the NameNode that $NAMENODE names. zkfc-rs was copied from its image to the volume /mnt/tools.
set -e
PATH="$PATH:/mnt/tools"
zkfc-rs bootstrap -D "dfs.ha.namenode.id=$NAMENODE"
exec hdfs namenode -D "dfs.ha.namenode.id=$NAMENODE"
