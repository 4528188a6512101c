runbook: runbook.md
steps:
  - { block: kubeadm init phase, on: master-0 }
  - { block: /readyz, on: master-0, readOnly: true }
reviewed:
  Repair a manifest of the control plane: 4bb747 0a177e
  1. Write the manifests again: b8a146 8af332 75544d
  2. Wait for both: 7c239e cd272c 75544d
