runbook: runbook.md
before:
  - { block: snapshot save, on: master-0, backup: true }
steps:
  - { block: rclone cat, on: master-0 }
  - { block: snapshot restore, on: master-0 }
  - { block: kubeadm init, on: master-0 }
reviewed:
  Rebuild the only control plane: c06b97 cde67a
  Backup: 3d1e18 a061b8 75544d
  Rebuild: 1b2966
  1. Fetch the backup: 8a8aac 091110 75544d
  2. Restore the snapshot: 446b62 091110 75544d
  3. Set up the control plane: 230193 294538 75544d
