runbook: join-only.md
variables: [ FAILED_NAME ]
steps:
  - { block: delete node, on: healthy }
  - { command: kubeadm join, name: join }
reviewed:
  Replace a control plane by deleting its node: 26ea0d 3f19fd 75544d
