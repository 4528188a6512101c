runbook: runbook.md
before:
  - { block: dbctl backup, on: n1, backup: true }
steps:
  - { block: snap remove, on: n1, timeout: 4m }
  - { block: dbctl restore, on: n1, timeout: 4m }
promises: { revisions: may-go-back }
reviewed:
  Install a one-node MicroK8s anew: adbd7b
  Backup: 3d1e18 4f24bd 75544d
  Restore: 84538d b1e1f9 75544d 735c9d 75544d
