runbook: corrected.md
variables: [ETCDCTL_*, NODE_*, PEER_URL]
steps:
  - { block: systemctl start etcd, on: node-1, timeout: 30s, name: start-once-more }
  - { block: test, on: "node-1, node-2" }
  - { block: systemctl daemon-reload, on: node-1 }
  - { block: systemctl daemon-reload, on: node-2 }
  - { block: until etcdctl --command-timeout=1s, on: node-1 }
  - { block: etcdctl member add, on: node-3 }
  - { block: etcdctl member list, on: node-3 }
  - { block: etcdctl member list, on: workstation, readOnly: true }
promises: { settings: [program] }
reviewed:
  Recovery of etcd that panics at every start, with a server that does not: e480a4 57de68
  The words in the commands: 0393d4 9edeed
  1. Confirm that this is the disaster: c62a12 a14c09 3ac3d6 75544d
  2. Keep a copy of the data: 937364 9e55f4 75544d
  3. Start both members with the newer server: 5fef84 fe9d55 3ac3d6 75544d c99639 75544d 3ac3d6 75544d
  4. Add a member on the machine that was given up: d6542b 0baab7 b1c9b5 75544d b1c9b5 75544d
  5. Check the result: 258cac ecae47 75544d dc131c
