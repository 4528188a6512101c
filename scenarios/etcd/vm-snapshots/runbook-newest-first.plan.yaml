runbook: runbook-newest-first.md
variables: [ETCDCTL_*, NODE_*]
before:
  - { block: mkdir -p snapshots, on: workstation }
  - { block: etcdctl member list, on: workstation }
  - { block: systemctl kill --signal, on: node-1, timeout: 60s, name: snapshot-node-1 }
  - { block: etcdctl endpoint status, on: node-2, readOnly: true }
  - { block: systemctl kill --signal, on: node-2 }
  - { block: etcdctl endpoint status, on: workstation, if: "leader:changes" }
  - { block: etcdctl endpoint status, on: node-3, readOnly: true }
  - { block: systemctl kill --signal, on: node-3, timeout: 60s, name: snapshot-node-3, backup: true }
steps:
  - { block: answers, on: workstation, readOnly: true, timeout: 60s, name: confirm-nobody-answers }
  - { block: systemctl daemon-reload, on: workstation, timeout: 5m }
  - { block: systemctl start --no-block, on: node-3, timeout: 60s, name: start-node-3 }
  - { block: systemctl start etcd, on: "node-2, node-1" }
  - { block: etcdctl endpoint health, on: workstation, readOnly: true }
reviewed:
  "Every etcd machine is gone: restore the machines from their snapshots": a34519 a618c4
  What it costs: fe5269 4b5b93
  The words in the commands: 0393d4 7e43f8
  "Before: make a snapshot of each machine": 349cf1 ecae47 75544d b01acf ecae47 75544d 3ac3d6 75544d 353fa1 c99639 75544d c99639 75544d ab0ade a85697 75544d b1c9b5 75544d b1c9b5 75544d
  1. Confirm that every machine is gone: 7a6d56 db0d7c ecae47 75544d
  2. Put the disks back: 926b1c ecae47 75544d
  3. Start the machines: 51178c cbdd94 b1c9b5 75544d c7cb1e 75544d
  4. Check the result: f61e4e ecae47 75544d
