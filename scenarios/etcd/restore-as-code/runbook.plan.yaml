runbook: runbook.md
variables: [NODE_NAME, PEER_URL, N1_*, N2_*, N3_*]
steps:
  - { block: snapshot restore, on: each member }
  - { block: systemctl start etcd, on: each member, parallel: machines }
reviewed:
  Restore all members from the snapshot that each of them has: a93f7c 76a39d 75544d 48dc66 75544d
