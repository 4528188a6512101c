runbook: runbook.md
follow: Renew the certificates
machines:
  all nodes: each member
  the workstation: workstation
