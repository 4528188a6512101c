runbook: runbook.md
variables: [BEHIND_*]
steps:
  - { block: ls -l /var/snap/microk8s/current/var/kubernetes/backend, on: "good, other, behind", readOnly: true }
  - { block: microk8s stop, on: "behind, other, good", timeout: 90s }
  - { block: tar -c -v, on: good }
  - { block: cd /var/snap/microk8s/current/var/kubernetes/backend, on: good, readOnly: true }
  - { block: scp, on: good }
  - { block: mkdir -p, on: behind, if: "leftovers:emptied" }
  - { block: tar zxfv, on: behind }
  - { block: cd /var/snap/microk8s/current/var/kubernetes/backend, on: behind, if: "leftovers:removed" }
  - { block: cd /var/snap/microk8s/current/var/kubernetes/backend, on: behind, readOnly: true }
  - {
      block: cd /var/snap/microk8s/current/var/kubernetes/backend,
      on: behind,
      readOnly: true,
      if: "leftovers:removed|emptied",
    }
  - { block: microk8s start, on: good }
  - { block: microk8s start, on: behind, if: "order:second", timeout: 60s, name: start-behind-second }
  - { block: microk8s start, on: other, timeout: 60s, name: start-other }
  - { block: microk8s start, on: behind, if: "order:last", timeout: 60s, name: start-behind-last }
  - { block: microk8s status, on: good, readOnly: true, timeout: 60s, name: verify-good }
  - { block: microk8s status, on: other, readOnly: true, timeout: 60s, name: verify-other }
  - { block: microk8s status, on: behind, readOnly: true, timeout: 60s, name: verify-behind }
reviewed:
  Recover a MicroK8s cluster whose store has failed, from one good node: c856d2 35365b efb233 553079 a04174 2b5386 dadf6e 019b6b bf0234 d9ced8
  Find the node with good data: 780224 a4d48b 10c3f3 75544d
  Stop all nodes: 5f06d2 ad52cf 10c3f3 75544d
  Archive the good store: 7ac260 d4162e f88205 75544d dd9ca9 f88205 75544d
  Copy it to the node that is behind: e537f9 f88205 75544d ecf2b3 837412 75544d 16c9c2 75544d 1246d7 b0645a 75544d
  Compare before anything is started: 03116e 0dea59 16c9c2 75544d f39dda b44222 75544d
  Start one node after the other: 50336f 810cb5 f88205 75544d e37f1d 75544d e0c6b0 75544d 5e1931 75544d
  Verify: 9fb6d3 cfdcba f88205 75544d e0c6b0 75544d 16c9c2 75544d
