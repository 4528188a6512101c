runbook: with-etcd.md
before:
  - { block: snapshot save, on: master-0, backup: true }
  - { block: pg_dump, on: workstation, backup: true }
steps:
  - { block: mkdir -p /etc/kubernetes/stopped, on: master-0 }
  - { block: snapshot restore, on: master-0 }
  - { block: /readyz, on: master-0 }
  - { block: restart kubelet, on: each node }
  - { block: pg_isready, on: workstation }
  - { block: pg_restore, on: workstation }
reviewed:
  Restore etcd and the orders database: c9e887 63a8c9
  Backup: 3d1e18 091110 75544d ecae47 75544d
  Restore: 84538d
  1. Stop the static pods: 10c21e 5ce151 75544d
  2. Restore the snapshot: 446b62 618938 75544d
  3. Start the control plane: f54779 cd272c 75544d
  4. Restart the kubelets: 6a3266 709356 75544d
  5. Wait for the empty database: a8fced ecae47 75544d
  6. Restore the dump: 9a3d0b ecae47 75544d
