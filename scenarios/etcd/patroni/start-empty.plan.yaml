runbook: start-empty.md
steps:
  - { block: systemctl stop etcd, on: each member }
  - { block: systemctl start etcd, on: each member, parallel: machines }
reviewed:
  Replace the etcd below Patroni with an empty cluster: 45dd61 99ca07 0c43b0 a3393e 75544d 48dc66 75544d
