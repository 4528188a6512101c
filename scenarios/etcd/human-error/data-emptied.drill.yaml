runbook: runbook.md
follow: [Remove a member, Add a member again]
machines:
  a healthy node: healthy
  the failed node: failed
values:
  <failed-name>: $FAILED_NAME
  <failed-peer-url>: $FAILED_PEER_URL
