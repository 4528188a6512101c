runbook: runbook.md
variables: [CLUSTER_*, FAILED_*]
steps:
  - { block: oc get pods, on: workstation, readOnly: true, timeout: 30s, name: confirm-crash-loop }
  - { block: oc delete, on: workstation }
  - { block: oc rsh, on: workstation, readOnly: true, timeout: 3m }
reviewed:
  "HyperShift: one etcd member has corrupt data": 4dfdb0 c857b8 d4913c
  1. Find the pod: 840b82 ecae47 75544d
  2. Delete its volume claim and the pod: ed39c9 ecae47 75544d f7c4f6
  3. Wait until all members are healthy: ce399c ecae47 75544d
