runbook: files-only.md
variables: [OLD_ADDRESS, NODE_ADDRESS]
steps:
  - { block: sed -i, on: master-0 }
reviewed:
  The control plane has a new address: 0c8042 cd272c 75544d
