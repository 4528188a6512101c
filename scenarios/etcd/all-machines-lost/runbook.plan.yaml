runbook: runbook.md
variables: [ETCDCTL_*, BACKED_UP_*, PEER_URL, CLIENT_URL, NEW_*]
before:
  - {
      block: mkdir -p backup/machine/etc/systemd/system,
      on: workstation,
      timeout: 5m,
      name: copy-machine,
      backup: true,
    }
  - { block: snapshot status, on: workstation, readOnly: true }
steps:
  - { block: answers, on: workstation, readOnly: true, timeout: 60s, name: confirm-nobody-answers }
  - { block: systemctl is-active etcd, on: backed-up, readOnly: true }
  - { block: scp -r backup/machine/etc, on: workstation, timeout: 5m }
  - { block: chown -R, on: backed-up }
  - { block: systemctl stop etcd, on: backed-up, timeout: 3m }
  - { block: etcdctl member list, on: backed-up, timeout: 3m, name: check-list }
  - { block: etcdctl member list, on: backed-up }
  - { block: systemctl is-active etcd, on: new-1 }
  - { block: etcdctl member list, on: new-1 }
  - { block: systemctl is-active etcd, on: new-2 }
  - { block: etcdctl member list, on: new-2 }
  - { block: systemctl is-active etcd, on: new-3 }
  - { block: etcdctl member list, on: new-3 }
  - { block: etcdctl member list, on: workstation }
  - { block: systemctl stop etcd, on: backed-up }
  - { block: etcdctl member list, on: workstation, readOnly: true }
reviewed:
  "Every etcd machine is gone: rebuild the cluster from the backup of one machine": daf83b 2766b2
  What it costs: fe5269 b9eb35
  The words in the commands: 0393d4 7ee284
  "Before: copy one machine": c48206 b0ec01 ecae47 75544d 824d29 ecae47 75544d
  1. Confirm that every machine is gone: 7a6d56 1c6a3b ecae47 75544d
  2. Put the copy on the new machine: f6e82f f4792f 75544d ecae47 75544d
  3. Start it: cd36a5 71fd32 f4792f 75544d
  4. Make it a cluster of one: 826d5c 12627b f4792f 75544d
  5. Check the member list; if it does not answer, do it once more: cf5406 29eade f4792f 75544d
  6. Check the address: 041b0e eb0991 f4792f 75544d
  7. Grow by three: 2745ad ae0626 04ce05 75544d 04ce05 75544d f71538 75544d f71538 75544d 097d86 75544d 097d86 75544d
  8. Give the rebuilt machine back: 206680 31e3bf ecae47 75544d f4792f 75544d
  9. Check the result: c6afc1 ecae47 75544d 8fb006
