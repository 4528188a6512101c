runbook: corrected.md
variables: [ETCDCTL_*, SURVIVOR_*, FIRST_*, SECOND_*, THIRD_*, PEER_URL]
steps:
  - { block: etcdctl endpoint status, on: survivor, readOnly: true, timeout: 30s, name: confirm-no-leader }
  - { block: etcdctl snapshot save, on: "first, second, third" }
  - { block: systemctl stop etcd, on: "first, second, third" }
  - { block: etcdutl snapshot restore, on: "first, second, third" }
  - { block: systemctl start --no-block, on: starts-1, timeout: 30s, name: start-1 }
  - { block: systemctl start etcd, on: "starts-2, starts-3" }
  - { block: until etcdctl --command-timeout=1s, on: workstation, readOnly: true }
  - { block: etcdctl endpoint status, on: workstation, readOnly: true }
reviewed:
  "Quorum is lost: restore a snapshot on every member": 3c166a d2c748 882f66
  The words in the commands: 0393d4 f1b477
  1. Confirm that there is no quorum: 0032f9 b9705d 75544d
  2. Bring one snapshot to every machine: fc109b 9c7897 10c3f3 75544d
  3. Stop all members: b14bc1 10c3f3 75544d
  4. Restore it on every member: fe7862 9d4e2d 10c3f3 75544d
  5. Start the members: 0ff260 c098c4 967d6e 75544d bdeafa 75544d
  6. Check the result: 054e38 0e47d5 ecae47 75544d ecae47 75544d
