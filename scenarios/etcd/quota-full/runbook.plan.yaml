runbook: runbook.md
variables: [ETCDCTL_*]
steps:
  - { block: etcdctl endpoint status, on: workstation, readOnly: true, timeout: 30s, name: confirm-alarm }
  - { block: systemctl restart etcd, on: leader }
  - { block: etcdctl alarm disarm, on: leader }
promises: { settings: [quota-backend-bytes] }
reviewed:
  "etcd takes no more writes: its database has reached the quota": 883059 06b5a8 00ad33
  1. Is it this?: a7aa76 e50de4 ecae47 75544d
  2. Double the limit: d74aa4 36587d 7f97ac 75544d
  3. Clear the alarm: 17d1a6 7f97ac 75544d
