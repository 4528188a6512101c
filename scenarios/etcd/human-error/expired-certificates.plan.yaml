runbook: runbook.md
variables: [ETCDCTL_*]
steps:
  - { block: openssl x509, on: each member }
  - { block: etcdctl endpoint health, on: workstation, readOnly: true }
skip:
  Remove a member: for another mistake
  Add a member again: for another mistake
  Drop a second voter that never started: for another mistake
reviewed:
  etcd after a human error: ac61d1
  Renew the certificates: db07ca fa3891 ae5bb1 75544d ecae47 75544d
