runbook: runbook.md
variables: [ETCDCTL_*]
steps:
  - { block: in_pod, on: leader, readOnly: true, timeout: 60s, name: confirm-alarm }
  - { block: quota, on: leader, timeout: 3m }
  - { block: until in_pod alarm, on: leader, timeout: 2m }
promises: { settings: [quota-backend-bytes] }
reviewed:
  "Deckhouse: etcd has reached its quota": ae91b0 e4f6ef
  1. Confirm the alarm: f2b078 7f97ac 75544d
  2. Double the quota: 3e5c44 fb541c 7f97ac 75544d
  3. Disarm the alarm: 640c17 26068a 7f97ac 75544d
