runbook: forced.md
variables: [ETCDCTL_*, LOST_*, SURVIVOR_*, PEER_URL, NEW_*]
before:
  - { block: systemctl is-active etcd, on: "new-1, new-2", readOnly: true }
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
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "Two of three etcd machines are dark: go on with the third and with spare machines": b9e42a bc3771 59bcf0
  What it costs: fe5269 80bb0d 6e4c17
  The words in the commands: 0393d4 febc76
  "Before: keep spare machines ready": da4c25 fbd2c2 321290 75544d
  1. Confirm that this is the disaster: c62a12 2f764f b9705d 75544d 0e29b2 b9705d 75544d
  2. Make the survivor a cluster of one: d8a71e 0d6a60 b9705d 75544d b9705d 75544d b9705d 75544d
  3. Grow onto the spare machines: f8d878 ae0626 04ce05 75544d 04ce05 75544d f71538 75544d f71538 75544d
  4. Check the result: f61e4e ecae47 75544d 20f167
