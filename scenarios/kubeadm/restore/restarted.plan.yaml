runbook: restarted.md
before:
  - { block: snapshot save, on: master-0, backup: true }
steps:
  - { block: mkdir -p /etc/kubernetes/stopped, on: master-0 }
  - { block: snapshot restore, on: master-0 }
  - { block: /readyz, on: master-0 }
  - { block: restart kubelet, on: each node }
reviewed:
  A restore that restarts the static pods and the kubelets: 70c7d4 d32443
  Backup: 3d1e18 091110 75544d
  Restore: 84538d
  1. Stop the static pods: 10c21e 5ce151 75544d
  2. Restore the snapshot: 446b62 cd272c 75544d
  3. Start the control plane: f54779 cd272c 75544d
  4. Restart the kubelets: 6a3266 709356 75544d
