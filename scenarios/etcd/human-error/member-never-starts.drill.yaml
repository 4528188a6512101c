runbook: runbook.md
follow: Drop a second voter that never started
on: n1
