runbook: runbook.md
variables: [ETCDCTL_*]
steps:
  - { block: test, on: failed, readOnly: true }
  - { block: find /var/lib/etcd -mindepth, on: failed }
  - { block: systemctl restart etcd, on: failed }
reviewed:
  A member's disk is full: 5a8fd5 051734
  On the failed member: d88374 99cb53 65b6ae 75544d 74a6ea 65b6ae 75544d 28e76b 65b6ae 75544d
