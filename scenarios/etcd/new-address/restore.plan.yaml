runbook: restore.md
variables: [ETCDCTL_*, NODE_*, OLD_ADDRESS, PEER_URL, N1_*, N2_*, N3_*]
before:
  - { block: snapshot save, on: workstation, backup: true }
steps:
  - { block: scp, on: workstation }
  - { block: openssl req, on: each member }
  - { block: snapshot restore, on: each member }
  - { block: systemctl enable, on: each member, parallel: machines }
reviewed:
  Restore etcd on machines with new addresses: d9084d
  Backup: 3d1e18 03af37 75544d
  1. Hand out the backup: 5da27e ecae47 75544d
  2. Issue the certificates: 6048b4 a58442 75544d
  3. Restore the snapshot: b8210c f0b61f 75544d
  4. Start the members: 480466 fdbd4b 75544d
