runbook: runbook-with-backup.md
variables: [ETCDCTL_*, PEER_URL, NODE_*]
before:
  - { block: etcdctl snapshot save, on: workstation, timeout: 60s, name: save-backup, backup: true }
steps:
  - { block: statuses, on: workstation, readOnly: true, timeout: 60s, name: confirm-no-leader }
  - { block: systemctl stop etcd, on: "node-1, node-2, node-3" }
  - { block: rm -rf /var/lib/etcd, on: "node-1, node-2, node-3" }
  - { block: sed -i, on: node-1 }
  - { block: scp backup/snapshot.db, on: workstation }
  - { block: etcdutl snapshot restore, on: node-1, timeout: 2m }
  - { block: systemctl start etcd, on: node-1 }
  - { block: etcdctl member add, on: node-2 }
  - { block: etcdctl member list, on: node-2 }
  - { block: etcdctl member add, on: node-3 }
  - { block: etcdctl member list, on: node-3 }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "etcd has lost its quorum for good: begin again with one member, from the last backup": 7001e1 944be4
  What it costs: fe5269 affcfd
  The words in the commands: 0393d4 de616f
  "Before: keep a backup": 332e75 ecae47 75544d
  0. Confirm that this is the cluster: 11674c 2d0b4e ecae47 75544d
  1. Stop every member: b935d7 00abea 10c3f3 75544d
  2. Clear all data: 96580c 10c3f3 75544d
  3. Name one member in the settings: 87b031 c2eea3 3ac3d6 75544d
  4. Put the backup into it: 9d95d6 ecae47 75544d 3ac3d6 75544d
  5. Start it, and wait until it is ready: a948fc 3ac3d6 75544d
  6. Grow to three: df9cff ae0626 c99639 75544d c99639 75544d b1c9b5 75544d b1c9b5 75544d
  7. Check the result: 20782c ecae47 75544d
