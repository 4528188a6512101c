runbook: runbook.md
variables: [ETCDCTL_*, SURVIVOR_*, FIRST_*, SECOND_*, THIRD_*]
steps:
  - { block: etcdctl endpoint status, on: survivor, readOnly: true, timeout: 30s, name: confirm-no-leader }
  - { block: etcdctl snapshot save, on: first, timeout: 60s, name: save-snapshot }
  - { block: systemctl stop etcd, on: "first, second, third" }
  - { block: rm -rf /var/lib/etcd, on: "second, third" }
  - { block: etcdutl snapshot restore, on: first }
  - { block: systemctl start --no-block, on: starts-1, timeout: 30s, name: start-1 }
  - { block: systemctl start etcd, on: "starts-2, starts-3" }
  - { block: until etcdctl --command-timeout=1s, on: workstation, readOnly: true }
reviewed:
  "Quorum is lost: restore a snapshot on the first member": 326181 ea6385 b8df38
  The words in the commands: 0393d4 76a530
  1. Confirm that there is no quorum: 0032f9 b9705d 75544d
  2. Save a snapshot of the member that runs: 843609 7011bd ebf1c3 75544d
  3. Stop all members: b14bc1 10c3f3 75544d
  4. Remove the data of the second and the third member: 9637ab 2403a4 75544d
  5. Restore the snapshot on the first member: ccb7fc 5597da ebf1c3 75544d
  6. Start the members: da78da 1f645f 967d6e 75544d 0c2b89 bdeafa 75544d
  7. Wait until all members report available: 6a8c14 ecae47 75544d
