runbook: runbook.md
variables: [ETCDCTL_*, SURVIVOR_*, PEER_URL]
steps:
  - { block: etcdctl endpoint status, on: survivor, readOnly: true, timeout: 30s, name: confirm-no-leader }
  - { block: systemctl disable --now, on: "replacement-1, replacement-2" }
  - { block: systemctl restart etcd, on: survivor }
  - { block: etcdctl endpoint health, on: survivor }
  - { block: systemctl restart etcd, on: survivor }
  - { block: etcdctl member add, on: "replacement-1, replacement-2", timeout: 90s }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "A cluster that is unavailable as a whole: start over from one member": 1965ea 32ba64 09d9fd 9e361d
  1. Leave one member only: a5e2d3 1072ea b9705d 75544d e07421 c501d9 75544d
  2. Force a new cluster on it: ac6dec fe2807 b9705d 75544d 1571a8 b9705d 75544d
  3. Take the flag out: d4ef30 b9705d 75544d
  4. Grow to three: 5e03c6 1c52d5 c501d9 75544d
  5. Look at the members: 96b9ac ecae47 75544d
