runbook: runbook.md
variables: [ETCDCTL_*, PEER_URL, NODE_*]
steps:
  - { block: statuses, on: workstation, readOnly: true, timeout: 60s, name: confirm-no-leader }
  - { block: systemctl stop etcd, on: "node-1, node-2, node-3" }
  - { block: rm -rf /var/lib/etcd, on: "node-1, node-2, node-3" }
  - { block: sed -i, on: node-1 }
  - { block: systemctl start etcd, on: node-1 }
  - { block: etcdctl member add, on: node-2 }
  - { block: etcdctl member list, on: node-2 }
  - { block: etcdctl member add, on: node-3 }
  - { block: etcdctl member list, on: node-3 }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "etcd has lost its quorum for good: begin again with one member": d614d1 af12e9
  What it costs: fe5269 f21745
  The words in the commands: 0393d4 4a8fd4
  0. Confirm that this is the cluster: 11674c 2d0b4e ecae47 75544d
  1. Stop every member: b935d7 00abea 10c3f3 75544d
  2. Clear all data: 96580c 10c3f3 75544d
  3. Name one member in the settings: 87b031 c2eea3 3ac3d6 75544d
  4. Start it, and wait until it is ready: 0c615e 3ac3d6 75544d
  5. Grow to three: f0e763 ae0626 c99639 75544d c99639 75544d b1c9b5 75544d b1c9b5 75544d
  6. Check the result: 054e38 ecae47 75544d
