runbook: runbook.md
before:
  - { block: pg_dump, on: workstation, backup: true }
steps:
  - { block: pg_isready, on: workstation }
  - { block: pg_restore, on: workstation }
reviewed:
  Restore the orders database: d5b860 61e9a4
  Backup: 3d1e18 ecae47 75544d
  Restore: 84538d
  1. Wait for the empty database: cd696b ecae47 75544d
  2. Restore the dump: 104b15 ecae47 75544d
