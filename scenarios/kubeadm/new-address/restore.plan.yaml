runbook: restore.md
variables: [OLD_ADDRESS, NODE_ADDRESS, PEER_URL]
before:
  - { block: snapshot save, on: master-0, backup: true }
steps:
  - { block: kubeadm init, on: master-0 }
reviewed:
  Restore the only control plane on a machine with another address: bb5027 a3e16d
  Backup: 3d1e18 6b2050 75544d
  Restore: 84538d 091110 75544d
