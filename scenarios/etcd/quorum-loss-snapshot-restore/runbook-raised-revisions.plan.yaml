runbook: runbook-raised-revisions.md
variables: [ETCDCTL_*, SURVIVOR_*, REPLACEMENT_*, PEER_URL]
before:
  - { block: etcdctl snapshot save, on: workstation, timeout: 60s, name: save-snapshot, backup: true }
steps:
  - { block: etcdctl endpoint status, on: survivor, readOnly: true, timeout: 30s, name: confirm-no-leader }
  - { block: etcdutl snapshot status, on: workstation, readOnly: true }
  - { block: systemctl stop etcd, on: survivor }
  - { block: systemctl is-active etcd, on: "replacement-1, replacement-2", readOnly: true }
  - { block: for machine in, on: workstation }
  - { block: etcdutl snapshot restore, on: "survivor, replacement-1, replacement-2", timeout: 2m }
  - { block: systemctl start --no-block, on: "survivor, replacement-1" }
  - { block: systemctl start etcd, on: replacement-2 }
  - { block: until etcdctl --command-timeout=1s, on: workstation }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "etcd has lost its quorum: restore all members from an earlier backup, for clients that watch": 8d4740 bb5c4f
  What it costs: fe5269 8a92e3 610e74
  The words in the commands: 0393d4 2c4aca
  "Before: keep a snapshot": b43541 aaea01 ecae47 75544d
  1. Confirm that this is the disaster: c62a12 5b4234 b9705d 75544d
  2. Get the snapshot: 0bad34 ee9373 ecae47 75544d
  3. Stop every member: ded8e8 ecf58e b9705d 75544d c501d9 75544d
  4. Restore the snapshot on every member: 53f8be c90789 ecae47 75544d 10c3f3 75544d
  5. Start every member: e3a9b3 fd6301 da9ee1 75544d ecb052 75544d ecae47 75544d
  6. Check the result: 054e38 ecae47 75544d c10cf8
