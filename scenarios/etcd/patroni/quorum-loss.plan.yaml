runbook: quorum-loss.md
variables: [SURVIVOR_CLIENT_URL, PEER_URL]
steps:
  - { block: systemctl stop etcd, on: "replacement-1, replacement-2" }
  - { block: systemctl restart etcd, on: survivor }
  - { block: member add, on: "replacement-1, replacement-2" }
reviewed:
  Rebuild the etcd below Patroni from one member: 47b9b2 1a6d6d a29b17 75544d 065529 75544d df520f 75544d
