#!/bin/sh
# Saves a snapshot on n1, and copies it to the workstation and the other members.
set -eu
ssh -n n1 ". /etc/etcd/etcdctl.env && etcdctl snapshot save $1"
scp "n1:$1" "$1"
for host in n2 n3; do
  scp "$1" "$host:$1"
done
