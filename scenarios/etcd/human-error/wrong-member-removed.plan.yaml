runbook: runbook.md
values:
  <failed-name>: $FAILED_NAME
  <failed-peer-url>: $FAILED_PEER_URL
variables: [ETCDCTL_*]
steps:
  - { block: etcdctl member add, on: healthy }
  - { block: systemctl stop etcd, on: failed }
skip:
  Remove a member: for another mistake
  Drop a second voter that never started: for another mistake
reviewed:
  etcd after a human error: ac61d1
  Add a member again: c69fa6 6955b9 75544d 900465 75544d
