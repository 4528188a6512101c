runbook: runbook.md
variables: [HEALTHY_*, FAILED_*]
steps:
  - { block: kubectl exec, on: workstation, readOnly: true, timeout: 60s, name: confirm-member-is-down }
  - { block: member remove, on: workstation }
  - { block: kubectl set env, on: workstation, timeout: 3m }
  - { block: member add, on: workstation }
  - { block: kubectl exec, on: workstation, readOnly: true, timeout: 3m }
reviewed:
  "etcd as a StatefulSet: one member has lost its volume": d8ddc5 aea02b
  1. Confirm that the member is down: 524946 ecae47 75544d
  2. Remove the member: 68e243 ecae47 75544d
  3. Give it a new pod and volume: ca7220 5785ed ecae47 75544d
  4. Add the member: 7c0114 a5d27b ecae47 75544d
  5. Wait until it serves: 7ce317 ecae47 75544d
