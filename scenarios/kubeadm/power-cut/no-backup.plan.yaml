runbook: no-backup.md
steps:
  - { block: mkdir -p /etc/kubernetes/stopped, on: master-0 }
  - { block: snapshot restore, on: master-0 }
  - { block: /readyz, on: master-0 }
  - { block: restart kubelet, on: each node }
reviewed:
  Recover etcd without a backup: 3753f5 ac6eca
  1. Stop the static pods: d9e67e cd272c 75544d
  2. Restore the database: 0f0de3 446280 75544d
  3. Start the control plane on the new folder: e894a8 cd272c 75544d
  4. Restart the kubelets: a952c9 af6d95 75544d
