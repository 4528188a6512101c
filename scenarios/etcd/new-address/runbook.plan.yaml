runbook: runbook.md
variables: [ETCDCTL_*, FAILED_*, NODE_*, OLD_ADDRESS]
steps:
  - { block: member update, on: healthy }
  - { block: openssl req, on: failed }
  - { block: systemctl restart, on: failed }
reviewed:
  An etcd member has a new address: b7dccf
  1. Tell the cluster: 8ddc27 806819 75544d
  2. Issue a certificate: 773a55 cf9795 75544d
  3. Start the member: d60bb6 cf9795 75544d
