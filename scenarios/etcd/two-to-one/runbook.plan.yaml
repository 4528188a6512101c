runbook: runbook.md
variables: [ETCDCTL_*, REPLACEMENT_*, SURVIVOR_*]
steps:
  - { block: etcdctl endpoint status, on: survivor, readOnly: true, timeout: 30s, name: confirm-no-leader }
  - { block: answer, on: survivor, readOnly: true }
  - { block: systemctl stop etcd, on: survivor }
  - { block: systemctl start etcd, on: survivor }
  - { block: etcdctl endpoint health, on: survivor }
  - { block: systemctl restart etcd, on: survivor }
  - { block: etcdctl member list, on: survivor, readOnly: true }
reviewed:
  Recovery of etcd after a cluster of two lost one of its machines: f0d510 4b62b0
  What you get, and what you lose: 939601 2f8415
  The words in the commands: 0393d4 4c94d6
  1. Confirm that this is the disaster: c62a12 ccd524 b9705d 75544d b9705d 75544d
  2. Start the survivor as a cluster of one: 640596 e9cf8a b9705d 75544d b9705d 75544d b9705d 75544d
  3. Take the flag out again: 29aff1 caa59b b9705d 75544d
  4. Check the result: f61e4e b9705d 75544d
