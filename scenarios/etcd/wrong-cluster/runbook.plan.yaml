runbook: runbook.md
variables: [ETCDCTL_*, CLUSTERS, PEER_URL, CLUSTER, NODE_*, CLUSTER_ENDPOINTS]
before:
  - { block: etcdctl snapshot save, on: workstation, timeout: 60s, name: save-backups, backup: true }
steps:
  - { block: ill, on: workstation, readOnly: true, namesCluster: true, timeout: 60s, name: identify }
  - { block: systemctl stop etcd, on: "node-1, node-2, node-3" }
  - { block: rm -rf /var/lib/etcd, on: "node-1, node-2, node-3" }
  - { block: sed -i, on: node-1 }
  - { block: scp, on: workstation }
  - { block: etcdutl snapshot restore, on: node-1, timeout: 2m }
  - { block: systemctl start etcd, on: node-1 }
  - { block: etcdctl member add, on: node-2 }
  - { block: etcdctl member list, on: node-2 }
  - { block: etcdctl member add, on: node-3 }
  - { block: etcdctl member list, on: node-3 }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "One of several etcd clusters has lost its quorum for good: find out which, and begin it again from its last backup": fe40a6 235b76
  What it costs: fe5269 2512d4
  The words in the commands: 0393d4 332a3c
  "Before: keep a backup of each cluster": 0455b4 ecae47 75544d
  0. Find out which cluster it is: 747f2b e929fe ecae47 75544d
  1. Stop every member: b935d7 8dea84 10c3f3 75544d
  2. Clear all data: 96580c 10c3f3 75544d
  3. Name one member in the settings: 87b031 c2eea3 3ac3d6 75544d
  4. Put the backup into it: 9d95d6 ecae47 75544d 3ac3d6 75544d
  5. Start it, and wait until it is ready: a948fc 3ac3d6 75544d
  6. Grow to three: df9cff ae0626 c99639 75544d c99639 75544d b1c9b5 75544d b1c9b5 75544d
  7. Check the result: 20782c ecae47 75544d
