runbook: every-member.md
variables: [ETCDCTL_*]
steps:
  - { block: etcdctl endpoint status, on: workstation, readOnly: true, timeout: 30s, name: confirm-alarm }
  - { block: systemctl restart etcd, on: "follower-1, follower-2, leader" }
  - { block: etcdctl alarm disarm, on: workstation }
  - { block: etcdctl put drillbook/runbook/quota, on: "leader, follower-1, follower-2" }
  - { block: etcdctl endpoint status, on: workstation, readOnly: true }
promises: { settings: [quota-backend-bytes] }
reviewed:
  "etcd takes no more writes: raise the quota on every member": f7816e e711fe 327bda
  The words in the commands: 0393d4 91fa44
  1. Confirm that it is this: 8d9447 4d756c ecae47 75544d
  2. Raise the limit of one member after another: 1493d3 20a71b 524437 75544d
  3. Clear the alarm: 17d1a6 453005 ecae47 75544d
  4. Check that it stays away: fb5796 098d7d 0df20d 75544d ecae47 75544d
