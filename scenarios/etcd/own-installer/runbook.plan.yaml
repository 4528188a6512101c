runbook: runbook.md
values: { <member-id>: $FAILED_MEMBER_ID, <name>: $FAILED_NAME, <address>: $FAILED_ADDRESS }
steps:
  - { block: member remove, on: healthy }
  - { block: ansible-playbook, on: workstation }
  - { block: endpoint health, on: healthy }
reviewed:
  Replace a lost machine: dd9fc6 579383
  Replace the member: d4c8ba 050836 75544d
  Install the machine: a2f0a8 a50c19 75544d
  Check the cluster: c15f6c a8828b 75544d
