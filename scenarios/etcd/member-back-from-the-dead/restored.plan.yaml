runbook: restored.md
variables: [ETCDCTL_*, LOST_*, SURVIVOR_*, NEW_*, PEER_URL]
before:
  - { block: systemctl is-active etcd, on: "new-1, new-2", readOnly: true }
steps:
  - { block: etcdctl endpoint status, on: survivor, readOnly: true, timeout: 30s, name: confirm-no-leader }
  - { block: answers, on: survivor, readOnly: true }
  - { block: etcdctl snapshot save, on: survivor, timeout: 60s, name: save-snapshot }
  - { block: etcdutl snapshot status, on: workstation }
  - { block: systemctl stop etcd, on: survivor }
  - { block: etcdutl snapshot restore, on: "survivor, new-1, new-2", timeout: 2m }
  - { block: systemctl start --no-block, on: "survivor, new-1" }
  - { block: systemctl start etcd, on: new-2 }
  - { block: export ETCDCTL_ENDPOINTS, on: workstation }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "Two of three etcd machines are dark: restore the third member's data on it and on spare machines": 295e27 066109 59bcf0
  What it costs: fe5269 20c6ab
  The words in the commands: 0393d4 febc76
  "Before: keep spare machines ready": da4c25 fbd2c2 321290 75544d
  1. Confirm that this is the disaster: c62a12 2f764f b9705d 75544d 0e29b2 b9705d 75544d
  2. Save a snapshot of the survivor: 4ef6bf e78369 b9705d 75544d ecae47 75544d
  3. Stop the survivor, and restore on all three: 393f87 9683fa b9705d 75544d f0e138 75544d
  4. Start all three: 9b5b62 1fabdb 75544d f71538 75544d ecae47 75544d
  5. Check the result: 258cac ecae47 75544d 20f167
