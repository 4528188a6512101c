runbook: runbook.md
variables: [BEHIND_*, OTHER_*]
steps:
  - { block: microk8s stop, on: "behind, other, good", timeout: 90s }
  - { block: tar -c -v, on: good }
  - { block: scp, on: good }
  - { block: mkdir -p, on: behind }
  - { block: tar zxfv, on: behind }
  - { block: mkdir -p, on: other }
  - { block: tar zxfv, on: other }
  - { block: for file in, on: "behind, other", readOnly: true }
  - { block: microk8s start, on: good }
  - { block: microk8s start, on: other, timeout: 60s, name: start-other }
  - { block: microk8s start, on: behind }
  - { block: microk8s status, on: good, readOnly: true, timeout: 60s, name: verify-good }
  - { block: microk8s status, on: other, readOnly: true, timeout: 60s, name: verify-other }
  - { block: microk8s status, on: behind, readOnly: true, timeout: 60s, name: verify-behind }
reviewed:
  Recover a MicroK8s cluster whose store has failed, by an operator who takes the wrong node for the good one: cc1a25 b535fc
  Stop all nodes: 5f06d2 10c3f3 75544d
  Archive the store that is taken for the good one: 507545 f88205 75544d
  Copy it to both others: 1ef39c f88205 75544d 16c9c2 75544d 16c9c2 75544d e0c6b0 75544d e0c6b0 75544d
  Compare before anything is started: 03116e 8445ef 4d0dd0 75544d
  Start one node after the other: 50336f 6eb4e3 f88205 75544d e0c6b0 75544d 16c9c2 75544d
  Verify: 9fb6d3 23c06c f88205 75544d e0c6b0 75544d 16c9c2 75544d
