runbook: runbook.md
variables: [ETCDCTL_*, FAILED_*, HEALTHY_*, PEER_URL]
steps:
  - { block: etcdctl --command-timeout=5s endpoint, on: healthy, readOnly: true }
  - { block: etcdctl member list, on: healthy, readOnly: true, timeout: 30s, name: confirm-removed }
  - { block: etcdctl member add, on: failed }
  - { block: systemctl stop etcd, on: failed }
  - { block: systemctl start etcd, on: failed }
  - { block: etcdctl endpoint health, on: workstation, readOnly: true }
reviewed:
  A member was removed from the cluster: c78a49 9841b2
  When to use this runbook: f30f2f fcc021 8e848d
  The words in the commands: 0393d4 102fdb
  1. Confirm that this is what happened: e66d48 c26de8 75544d 64e6c8 c26de8 75544d
  2. Add it again: 1a018f 62c656 65b6ae 75544d
  3. Drop its data: f83311 7ecb77 65b6ae 75544d
  4. Start it: d57a02 3ce1ba 65b6ae 75544d
  5. Check the result: 258cac ecae47 75544d fe53ec
