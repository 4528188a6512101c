runbook: three.md
variables: [MASTER_*]
before:
  - { block: snapshot save, on: master-0, backup: true }
steps:
  - { block: mkdir -p /etc/kubernetes/stopped, on: each member, parallel: machines }
  - { block: snapshot restore, on: each member }
  - { block: /readyz, on: each member, parallel: machines }
  - { block: restart kubelet, on: each node }
reviewed:
  Restore etcd on three kubeadm control planes: 0d194d 4da728
  Backup: 3d1e18 091110 75544d
  Restore: 84538d
  1. Stop the static pods: 10c21e 05b2f5 75544d
  2. Restore the snapshot: 446b62 35ba70 75544d
  3. Start the control plane: f54779 f1a7cb 75544d
  4. Restart the kubelets: 6a3266 709356 75544d
