runbook: runbook.md
variables: [OLD_ADDRESS, NODE_ADDRESS]
steps:
  - { block: sed -i, on: master-0 }
  - { block: phase certs, on: master-0 }
  - { block: /readyz, on: master-0 }
  - { block: member update, on: master-0 }
reviewed:
  The control plane has a new address: 0c8042 506b05
  1. Replace the address: 23a428 cd272c 75544d
  2. Issue the certificates that name it: b52e51 14c46c 75544d
  3. Start the control plane: b63675 cd272c 75544d
  4. Update etcd's member list: 08d56d d0f279 75544d
