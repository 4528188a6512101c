# Binds HyperShift's original runbook, which fails like runbook.md. Use: `run hypershift-quorum-loss --runbook FILE`.
runbook:
  url: https://github.com/openshift/hypershift/blob/3ee9615567acffaf3e3ee25c2ca2942d650565cf/docs/content/how-to/disaster-recovery/etcd-recovery.md
  sha256: dc5df4ba95998233c6b05b8bc1455150719f93ba684805f90a8b2e8ce6729ae3
follow: Recovery from Quorum Loss
values:
  ETCD_POD: $SURVIVOR_NAME
skip:
  c. Make a copy: a pod is running, so b is done
do:
  pods -l app=etcd-data: oc rollout status -n $CONTROL_PLANE_NAMESPACE deployment/etcd-data --timeout=2m
  pods -l app=etcd -w: oc rollout status -n $CONTROL_PLANE_NAMESPACE statefulset/etcd --timeout=3m
