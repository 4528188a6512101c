runbook: same-token.md
steps:
  - { block: scp -p, on: workstation }
  - { block: snapshot restore, on: each member }
  - { block: systemctl start etcd, on: each member, parallel: machines }
reviewed:
  Restore etcd with the cluster's usual token: 019b0c f22107 65d9cc 75544d 093b16 75544d 48dc66 75544d
