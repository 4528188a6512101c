runbook: copy-dump.md
before:
  - { block: create job, on: workstation, backup: true }
steps:
  - { block: replicas=0, on: workstation }
  - { block: cp /backups, on: workstation }
  - { block: replicas=1, on: workstation }
reviewed:
  Restore the shopping carts: eafcbb e19acc
  Backup: 3d1e18 ecae47 75544d
  Restore: 84538d
  1. Stop Redis, and mount its volume in a helper pod: 9c6496 ecae47 75544d
  2. Restore the snapshot: 446b62 ecae47 75544d
  3. Start Redis: 8a1f6c ecae47 75544d
