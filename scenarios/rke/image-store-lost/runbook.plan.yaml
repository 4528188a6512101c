runbook: runbook.md
variables: [ETCDCTL_*, HEALTHY_*, FAILED_*, PREFIX]
steps:
  - { block: etcdctl member list, on: workstation, readOnly: true }
  - { block: docker ps, on: failed, readOnly: true, timeout: 30s, name: confirm-store-lost }
  - { block: docker save, on: healthy, timeout: 2m }
  - { block: scp, on: workstation, timeout: 2m }
  - { block: docker load, on: failed, timeout: 3m }
  - { block: docker ps, on: failed, timeout: 2m }
  - { block: docker exec, on: failed, readOnly: true, timeout: 2m }
  - { block: etcdctl member list, on: workstation, readOnly: true }
  - { block: etcdctl endpoint status, on: workstation, readOnly: true }
  - { block: api, on: workstation, readOnly: true, timeout: 2m }
reviewed:
  "One host has lost its containers and images: bring the images back, and make the containers again": e71243 759e9e
  When to use this runbook: f30f2f c537ca 48db71
  What it costs: fe5269 b81f65
  The words in the commands: 0393d4 400a9a
  1. Confirm that this is the disaster: c62a12 9f7473 ecae47 75544d 918b7d 65b6ae 75544d
  2. Bring the images from the healthy host: db8050 3b0fd7 c26de8 75544d ecae47 75544d 65b6ae 75544d
  3. Make the containers again, in their order: c40ad5 92c2b0 65b6ae 75544d 65b6ae 75544d
  4. Check the result: f61e4e 7e2102 ecae47 75544d d7aade ecae47 75544d 028956 ecae47 75544d 5ea0e3
