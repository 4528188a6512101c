runbook: one-member.md
variables: [ETCDCTL_*]
steps:
  - { block: etcdctl endpoint status, on: workstation, readOnly: true }
  - { block: etcdctl endpoint status, on: leader, timeout: 5m }
reviewed:
  Defragment etcd in a cluster of one member: fd813c dbab50
  What it costs: fe5269 a82681
  1. See what there is to gain: bb54ec ecae47 75544d
  2. Defragment: e95313 128b6a 7f97ac 75544d
