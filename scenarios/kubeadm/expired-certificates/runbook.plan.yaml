runbook: runbook.md
steps:
  - { block: certs renew all, on: master-0 }
  - { block: kubeconfig user, on: master-0 }
  - { block: get node, on: each node }
  - { block: scp, on: workstation }
reviewed:
  Renew expired certificates, and those of the kubelets: 7f1bb9
  1. Renew the control plane's certificates: 44f030 e98767 75544d
  2. Let the kubelets ask for new ones: 7749e3 f58544 75544d
  3. Wait for the kubelets: df59a1 709356 75544d
  4. Replace your own kubeconfig: fc6aff ecae47 75544d
