#!/usr/bin/env bash
# Restores all members from the snapshot that each of them has.
set -euo pipefail
snapshot=${1:?usage: runbook.sh SNAPSHOT}
hosts=(n1 n2 n3)

peer_url() { echo "https://$(getent hosts "$1" | cut -d' ' -f1):2380"; }

restore() {
  ssh "$1" 'test ! -e /var/lib/etcd/member && systemctl stop etcd'
  ssh "$1" etcdutl snapshot restore "$snapshot" --data-dir /var/lib/etcd \
    --name "$1" --initial-advertise-peer-urls "$(peer_url "$1")" --initial-cluster "$cluster" \
    --bump-revision 1000000000 --mark-compacted
  ssh "$1" chown -R etcd:etcd /var/lib/etcd
}

read -r -p "This restores all members. Type yes: " reply
[ "$reply" = yes ]
cluster="n1=$(peer_url n1),n2=$(peer_url n2),n3=$(peer_url n3)"
for host in "${hosts[@]}"; do
  restore "$host"
done
for host in "${hosts[@]}"; do
  ssh "$host" systemctl start --no-block etcd
done
