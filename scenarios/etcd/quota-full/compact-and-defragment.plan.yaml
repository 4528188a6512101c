runbook: compact-and-defragment.md
variables: [ETCDCTL_*]
steps:
  - { block: etcdctl endpoint status, on: workstation, readOnly: true, timeout: 30s, name: confirm-alarm }
  - { block: etcdctl endpoint status, on: leader }
  - { block: etcdctl defrag, on: "follower-1, follower-2, leader", timeout: 2m }
  - { block: etcdctl endpoint status, on: workstation }
  - { block: etcdctl alarm list, on: workstation }
reviewed:
  "etcd takes no more writes: give the room back that old revisions take": b42a83 382509 fe0fed
  What it costs: fe5269 4685c8
  The words in the commands: 0393d4 751dcb
  1. Confirm that it is this: 8d9447 ecae47 75544d
  2. Compact up to the present: aa6dac 86fe9d 7f97ac 75544d
  3. Defragment one member after another: c50ecd 6139dc 524437 75544d
  4. Clear the alarm: f1d649 ecae47 75544d
  5. Check that it stays away: 5b5039 ecae47 75544d b5f278
