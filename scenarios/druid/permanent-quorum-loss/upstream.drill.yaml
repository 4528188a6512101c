# etcd-druid's own runbook, untouched.
runbook:
  url: https://github.com/gardener/etcd-druid/blob/5b90b4a7dc7da4f4d35ea9905103d8b60b9f6e8e/docs/usage/recovering-etcd-clusters.md
  sha256: 807c427815fc07a813e30b474dfdfcb367ddfd4cde5554470053991df46530ba
follow: Recovery
# The runbook presumes a backup. This asks a sidecar for a full snapshot.
before:
  on: workstation
  run: kubectl get --raw /api/v1/namespaces/default/pods/etcd-main-0:8080/proxy/snapshot/full
values:
  <etcd-name>: etcd-main
  <sts-name>: etcd-main
  <namespace>: default
  <space separated lease names>: etcd-main-0 etcd-main-1 etcd-main-2
skip:
  kubectl delete lease -l: an alternative to the command before it
do:
  Change the initial-cluster field: ./keep-first-member.sh initial-cluster
  Change the initial-advertise-peer-urls field: ./keep-first-member.sh initial-advertise-peer-urls
  Change the advertise-client-urls field: ./keep-first-member.sh advertise-client-urls
  # Not `kubectl wait`: the old pod counts as ready while it terminates.
  kubectl get pods <etcd-name-0>: timeout 90 sh -c 'until kubectl get pods etcd-main-0 | grep "2/2 *Running"; do sleep 2; done'
  kubectl get pods -n: kubectl wait sts etcd-main --for=jsonpath={.status.readyReplicas}=3 --timeout=3m
