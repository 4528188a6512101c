runbook: bumped.md
before:
  - { block: snapshot save, on: master-0, backup: true }
steps:
  - { block: mkdir -p /etc/kubernetes/stopped, on: master-0 }
  - { block: snapshot restore, on: master-0 }
  - { block: /readyz, on: master-0 }
reviewed:
  The plain restore with a revision bump: 5143fc c831a5
  Backup: 3d1e18 091110 75544d
  Restore: 84538d
  1. Stop etcd and the API server: d5d8b1 5ce151 75544d
  2. Restore the snapshot: 446b62 618938 75544d
  3. Start the control plane: f54779 cd272c 75544d
