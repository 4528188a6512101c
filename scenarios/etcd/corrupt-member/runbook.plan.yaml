runbook: runbook.md
variables: [ETCDCTL_*, FAILED_*, HEALTHY_*, PEER_URL]
steps:
  - { block: etcdctl member list, on: healthy, readOnly: true }
  - { block: etcdctl endpoint hashkv, on: healthy, readOnly: true, timeout: 30s, name: confirm-failed }
  - { block: systemctl stop etcd, on: failed }
  - { block: etcdctl member list, on: healthy }
  - { block: test, on: failed }
  - { block: etcdctl member add, on: failed }
  - { block: systemctl start etcd, on: failed }
  - { block: etcdctl member list, on: failed }
  - { block: etcdctl member list, on: workstation, readOnly: true }
  - { block: etcdctl endpoint status, on: workstation, readOnly: true }
reviewed:
  One etcd member has corrupt data: 978d22 a1317c
  When to use this runbook: f30f2f cf0e42 20a22c
  What it costs: fe5269 7a37f3
  The words in the commands: 0393d4 d16310
  1. Confirm that this is the disaster: c62a12 f39ad7 c26de8 75544d 01fa5d c26de8 75544d
  2. Stop the failed member: ab0c86 65b6ae 75544d
  3. Remove it from the cluster: 05b67f 0dfc4a c26de8 75544d
  4. Take its data away: 6fcb62 8efce4 65b6ae 75544d
  5. Add a new member in its place: 7f1c23 2ede35 65b6ae 75544d 65b6ae 75544d 65b6ae 75544d
  6. Check the result: 054e38 6e8cb8 ecae47 75544d ecae47 75544d dc9094
