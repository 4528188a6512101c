runbook: survivor-removed.md
variables: [ETCDCTL_*, LOST_*, SURVIVOR_*, PEER_URL, NEW_*]
before:
  - { block: systemctl is-active etcd, on: "new-1, new-2, new-3", readOnly: true }
steps:
  - { block: etcdctl endpoint status, on: survivor, readOnly: true, timeout: 30s, name: confirm-no-leader }
  - { block: answers, on: survivor, readOnly: true }
  - { block: systemctl stop etcd, on: survivor }
  - { block: systemctl start etcd, on: survivor }
  - { block: systemctl restart etcd, on: survivor }
  - { block: systemctl is-active etcd, on: new-1 }
  - { block: etcdctl member list, on: new-1 }
  - { block: systemctl is-active etcd, on: new-2 }
  - { block: etcdctl member list, on: new-2 }
  - { block: systemctl is-active etcd, on: new-3 }
  - { block: etcdctl member list, on: new-3 }
  - { block: etcdctl member list, on: workstation }
  - { block: systemctl stop etcd, on: survivor }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "Two of three etcd machines are dark: go on with three new ones": cc1208 19d1a5 59bcf0
  What it costs: fe5269 80bb0d
  The words in the commands: 0393d4 8fa381
  "Before: keep spare machines ready": da4c25 fbd2c2 690129 75544d
  1. Confirm that this is the disaster: c62a12 2f764f b9705d 75544d 0e29b2 b9705d 75544d
  2. Make the survivor a cluster of one: d8a71e 0d6a60 b9705d 75544d b9705d 75544d b9705d 75544d
  3. Grow onto the spare machines: f8d878 ae0626 04ce05 75544d 04ce05 75544d f71538 75544d f71538 75544d 097d86 75544d 097d86 75544d
  4. Give the survivor back: cbc260 45af31 ecae47 75544d b9705d 75544d
  5. Check the result: 258cac ecae47 75544d 20f167
