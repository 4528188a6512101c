runbook: runbook.md
variables: [ETCDCTL_*, MEMBER_*, CLIENT_URL, PEER_URL]
before:
  - { block: umask 077, on: workstation }
  - { block: test, on: workstation, readOnly: true }
  - { block: etcdctl snapshot save, on: workstation, timeout: 60s, name: save-snapshot, backup: true }
steps:
  - { block: answers, on: workstation, readOnly: true, timeout: 60s, name: confirm-nobody-answers }
  - { block: umask 077, on: workstation }
  - { block: members, on: workstation }
  - { block: systemctl is-active etcd, on: "member-1, member-2, member-3", timeout: 2m }
  - { block: systemctl start --no-block, on: "member-1, member-2" }
  - { block: systemctl start etcd, on: member-3 }
  - { block: until etcdctl --command-timeout=1s, on: workstation }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "Every etcd machine is gone, and no machine was backed up: rebuild the cluster at the old addresses": c7f814 fd37d1
  What it costs: fe5269 3b0ad8
  The words in the commands: 0393d4 30f32f
  "Before: keep a snapshot, and know where the state is": 94b0c7 80eaf6 ecae47 75544d ecae47 75544d aaea01 ecae47 75544d
  1. Confirm that every machine is gone: 7a6d56 1c6a3b ecae47 75544d
  2. Re-create the certificates from the state: d46c12 e89263 ecae47 75544d
  3. Write the unit and the settings: 270bbc fa663b ecae47 75544d
  4. Restore the snapshot on every machine: 8d765b 5ca76a 10c3f3 75544d
  5. Start every member: e3a9b3 c7fb05 75544d b7607e 75544d ecae47 75544d
  6. Check the result: 054e38 ecae47 75544d fd77ce
