runbook: runbook.md
follow: Add a member again
machines:
  a healthy node: healthy
  the failed node: failed
values:
  <failed-name>: $FAILED_NAME
  <failed-peer-url>: $FAILED_PEER_URL
