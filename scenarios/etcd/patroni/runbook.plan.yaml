runbook: runbook.md
steps:
  - { block: scp -p, on: workstation }
  - { block: snapshot restore, on: each member }
  - { block: systemctl start etcd, on: each member, parallel: machines }
reviewed:
  Restore the etcd below Patroni: 51cdcb 8dc5cf 65d9cc 75544d 093b16 75544d 48dc66 75544d
