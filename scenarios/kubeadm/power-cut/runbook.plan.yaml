runbook: runbook.md
steps:
  - { block: is-active kubelet, on: each node, readOnly: true }
  - { block: /readyz, on: each member, readOnly: true }
reviewed:
  Check a kubeadm cluster after a power cut: 3ff5f5 47aba7
  1. Check the kubelets: 28f31d 709356 75544d
  2. Wait for the API servers: 486e85 f1a7cb 75544d
