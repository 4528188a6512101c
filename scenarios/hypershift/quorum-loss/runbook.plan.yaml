runbook: runbook.md
variables: [CLUSTER_*, SURVIVOR_*]
steps:
  - { block: oc get, on: workstation, readOnly: true, timeout: 30s, name: confirm-quorum-loss }
  - { block: oc patch, on: workstation }
  - { block: oc exec, on: workstation, timeout: 2m, name: save-snapshot }
  - { block: oc scale, on: workstation, timeout: 3m }
  - { block: oc delete, on: workstation, timeout: 2m }
  - { block: oc get, on: workstation, timeout: 3m }
  - { block: oc get, on: workstation, timeout: 3m }
  - { block: oc delete, on: workstation, timeout: 2m }
  - { block: oc scale, on: workstation, timeout: 5m }
  - { block: oc patch, on: workstation }
reviewed:
  "HyperShift: etcd has lost its quorum (restores the first member)": 52a010 afc041 964663 37f4f5
  1. Confirm that the quorum is lost, and pause the hosted cluster: 7940e0 ecae47 75544d ecae47 75544d
  2. Save a snapshot of the pod that runs: 167727 ecae47 75544d
  3. Stop etcd: 192815 ecae47 75544d
  4. Restore the snapshot on the first member's volume: a94f64 ecae47 75544d ecae47 75544d ecae47 75544d ecae47 75544d
  5. Start etcd and resume the hosted cluster: 70fab8 ecae47 75544d ecae47 75544d
