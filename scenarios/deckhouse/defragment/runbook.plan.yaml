runbook: runbook.md
variables: [ETCDCTL_*, LEADER_*, FOLLOWER_*]
steps:
  - { block: in_pod, on: workstation, readOnly: true }
  - { block: for node in, on: workstation, timeout: 4m }
  - { block: before, on: workstation, timeout: 2m }
reviewed:
  "Deckhouse: defragment etcd on three masters": dcc94c 7f30be
  1. Find the members and the leader: bb6fe4 ecae47 75544d
  2. Defragment the followers: 34ddfa d4d404 ecae47 75544d
  3. Defragment the leader: 18ee94 ecae47 75544d
