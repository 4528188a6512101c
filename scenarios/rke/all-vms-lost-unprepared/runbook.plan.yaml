runbook: runbook.md
variables: [ETCDCTL_*, MEMBER_*, PREFIX, NODE_*, NEW_*, CLIENT_URL, PEER_URL]
before:
  - { block: api, on: workstation, timeout: 2m }
  - { block: umask 077, on: member-1 }
  - { block: etcdctl snapshot save, on: workstation, timeout: 60s, name: save-snapshot, backup: true }
steps:
  - { block: answers, on: workstation, readOnly: true, timeout: 60s, name: confirm-nobody-answers }
  - { block: scp backup/cluster.spec backup/snapshot.db, on: workstation, timeout: 2m }
  - { block: echo, on: member-1, if: "folders:usual|rancheros" }
  - { block: echo, on: member-1, if: "folders:rancheros-as-written" }
  - { block: docker ps, on: member-1 }
  - { block: for name in, on: new-1 }
  - { block: scp, on: workstation }
  - { block: read -r other_name, on: member-1 }
  - { block: docker ps, on: member-1, timeout: 2m }
  - { block: restore-etcd-single.sh, on: member-1, timeout: 3m, name: restore-snapshot }
  - { block: docker exec, on: member-1, timeout: 60s, name: check-list }
  - { block: api, on: workstation, readOnly: true, timeout: 2m }
  - { block: docker ps, on: "new-1, new-2, new-3", timeout: 3m }
  - { block: docker update, on: member-1 }
  - { block: etcdctl member list, on: workstation }
  - { block: docker rm, on: member-1, timeout: 2m }
  - { block: docker ps, on: new-4 }
  - { block: etcdctl member list, on: workstation, readOnly: true }
  - { block: api, on: workstation, readOnly: true, timeout: 2m }
  - { block: api, on: workstation, readOnly: true, timeout: 2m }
reviewed:
  "All virtual machines of the cluster are gone, and no host was backed up: rebuild it from a snapshot and the saved state": 3d4b48 46889c
  What it costs: fe5269 d7d20b
  The words in the commands: 0393d4 a82b02
  "Before: keep a snapshot, and know where the state is": 94b0c7 2ffcf7 ecae47 75544d dad397 b5101b 75544d aaea01 ecae47 75544d
  1. Confirm that every machine is gone: 7a6d56 fe6b2a ecae47 75544d
  2. Put the certificates of the state on the new machine: 966fb4 ecae47 75544d d2d9fc a5051a 75544d 6062db 75544d b5101b 75544d
  3. Take the commands of the other host, with the names and addresses changed: 103f66 04ce05 75544d ecae47 75544d 27c40c b5101b 75544d
  4. Start the containers, and put the snapshot into the member: b19110 b5101b 75544d b5101b 75544d
  5. Check the member list and the address: e1cf69 b5101b 75544d 10c71c ecae47 75544d
  6. Grow by three: a0a1c0 18244b 690129 75544d
  7. Give the rebuilt host back: 826690 31e3bf 587bae b5101b 75544d ecae47 75544d b5101b 75544d
  8. Add a worker: 1aa17e 8f4971 b9cdb0 75544d
  9. Check the result: c6afc1 ecae47 75544d f1b7b1 ecae47 75544d c7dca9 ecae47 75544d b83de8
