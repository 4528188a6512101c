runbook: runbook.md
variables: [ETCDCTL_*, PEER_URL, NODE_*]
steps:
  - { block: systemctl start etcd, on: node-1, timeout: 30s, name: start-once-more }
  - { block: etcdutl snapshot status, on: node-1 }
  - { block: etcdutl snapshot restore, on: node-1 }
  - { block: systemctl start etcd, on: node-1 }
  - { block: etcdctl member add, on: node-2 }
  - { block: etcdctl member list, on: node-2 }
  - { block: etcdctl member add, on: node-3 }
  - { block: etcdctl member list, on: node-3 }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  'Recovery of etcd that panics at every start: "unexpected removal of unknown remote peer"': 51b2e0 e19ee5 5cbcf7
  What you get, and what you lose: 939601 a14463
  The words in the commands: 0393d4 7f0143
  1. Confirm that this is the disaster: c62a12 a14c09 3ac3d6 75544d
  2. Take the database file for a snapshot, and restore it: d7fecc 14fcd9 3ac3d6 75544d 3ac3d6 75544d
  3. Put it in the place of the data folder, and start the member: ffb0bd 3ac3d6 75544d
  4. Add the second member: 5ab62a 984085 c99639 75544d c99639 75544d
  5. Add a member on the machine that was given up: ffdde3 b1c9b5 75544d b1c9b5 75544d
  6. Check the result: 054e38 ecae47 75544d
