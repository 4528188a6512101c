runbook: runbook.md
variables: [ETCDCTL_*]
steps:
  - { block: openssl x509, on: each member }
  - { block: etcdctl endpoint health, on: workstation, readOnly: true }
reviewed:
  Renew etcd's certificates: 47edb3 fa3891 ae5bb1 75544d ecae47 75544d
