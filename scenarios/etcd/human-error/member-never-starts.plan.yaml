runbook: runbook.md
variables: [ETCDCTL_*]
steps:
  - { block: force-new-cluster, on: n1 }
skip:
  Remove a member: for another mistake
  Add a member again: for another mistake
reviewed:
  etcd after a human error: ac61d1
  Drop a second voter that never started: b72ede 961c51 75544d
