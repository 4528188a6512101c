runbook: renew-all.md
steps:
  - { block: certs renew all, on: master-0 }
reviewed:
  Renew the certificates: e8934f cd272c 75544d
