runbook: several-members.md
variables: [ETCDCTL_*]
steps:
  - { block: etcdctl endpoint status, on: workstation, readOnly: true }
  - { block: etcdctl endpoint status, on: "follower-1, follower-2", timeout: 5m }
  - { block: etcdctl endpoint status, on: leader, timeout: 5m }
  - { block: etcdctl endpoint status, on: workstation, readOnly: true }
reviewed:
  Defragment etcd, one member after another: b793f7 dbab50
  What it costs: fe5269 edd0ce cb84a6
  The words in the commands: 0393d4 751dcb
  1. See what there is to gain: bb54ec cd32af ecae47 75544d
  2. The followers, one at a time: f6900a 0c0b8a 9a60ef 75544d
  3. The leader last: 5c6898 7f97ac 75544d
  4. Check: 115c4a ecae47 75544d
