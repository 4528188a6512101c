#!/bin/sh
# Saves a snapshot on the workstation.
set -eu
etcdctl --endpoints=http://db-1:2379 snapshot save /var/backups/etcd.db
