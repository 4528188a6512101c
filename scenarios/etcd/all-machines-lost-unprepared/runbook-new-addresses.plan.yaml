runbook: runbook-new-addresses.md
variables: [ETCDCTL_*, MEMBER_*, NEW_*, CLIENT_URL, PEER_URL]
before:
  - { block: umask 077, on: workstation }
  - { block: test, on: workstation, readOnly: true }
  - { block: etcdctl snapshot save, on: workstation, timeout: 60s, name: save-snapshot, backup: true }
steps:
  - { block: answers, on: workstation, readOnly: true, timeout: 60s, name: confirm-nobody-answers }
  - { block: umask 077, on: workstation }
  - { block: members, on: workstation }
  - { block: systemctl is-active etcd, on: "new-1, new-2, new-3", timeout: 2m }
  - { block: systemctl start --no-block, on: "new-1, new-2" }
  - { block: systemctl start etcd, on: new-3 }
  - { block: export ETCDCTL_ENDPOINTS, on: workstation }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "Every etcd machine is gone, and no machine was backed up: rebuild the cluster at new addresses": 021961 42205d
  What it costs: fe5269 33a8a2
  The words in the commands: 0393d4 006722
  "Before: keep a snapshot, and know where the state is": 94b0c7 80eaf6 ecae47 75544d ecae47 75544d aaea01 ecae47 75544d
  1. Confirm that every machine is gone: 7a6d56 1c6a3b ecae47 75544d
  2. Issue certificates from the saved authority: 943680 9ef2ee ecae47 75544d
  3. Write the unit and the settings: 270bbc fa663b ecae47 75544d
  4. Restore the snapshot on every machine: 8d765b 5ca76a 690129 75544d
  5. Start every member: e3a9b3 321290 75544d 097d86 75544d ecae47 75544d
  6. Check the result: 054e38 ecae47 75544d f5af92
