/** The mistakes that people make in a recovery. `read` finds some in the text, and the verdict in the ledger. */

const RECOVERY = "https://etcd.io/docs/v3.6/op-guide/recovery/";
const MEMBERSHIP = "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/";
const KUBERNETES =
  "https://kubernetes.io/docs/tasks/administer-cluster/configure-upgrade-etcd/#restoring-an-etcd-cluster";

/** Each mistake's fix, and where that is documented. */
export const MISTAKES = {
  "started-empty": { fix: "Restore a snapshot into the data folder before etcd starts.", source: RECOVERY },
  "restore-not-used": { fix: "Restore into the folder that etcd uses, or change its data-dir.", source: RECOVERY },
  "restore-into-live-folder": { fix: "Move the old data away first.", source: RECOVERY },
  "wrong-owner": {
    fix: 'Give the data to etcd\'s user before the start: chown -R etcd:etcd FOLDER. If your etcd runs as root, use etcd({ user: "root" }) in the drill.',
    source: "https://github.com/rancher/rke2/issues/6466",
  },
  "no-member-flags": { fix: "Add --name, --initial-cluster and --initial-advertise-peer-urls.", source: RECOVERY },
  "no-revision-bump": {
    fix: "Restore with --bump-revision 1000000000 --mark-compacted.",
    source: `${RECOVERY}#restoring-with-revision-bump`,
  },
  "one-member-restored": {
    fix: "Restore the same snapshot on all members. To replace one member, use member remove and member add, and start it empty.",
    source: "https://github.com/etcd-io/etcd/issues/9096",
  },
  "different-snapshots": { fix: "Copy one snapshot to all members, and restore that.", source: RECOVERY },
  "stale-backup": { fix: "Restore the newest backup of this cluster.", source: RECOVERY },
  "skip-hash-check": { fix: "Only a copied member/snap/db needs it; otherwise remove it.", source: RECOVERY },
  "alarm-restored": {
    fix: "After the restore, compact, defragment, and run etcdctl alarm disarm.",
    source: "https://etcd.io/docs/v3.6/op-guide/maintenance/#space-quota",
  },
  "member-not-started": { fix: "Start etcd on every member.", source: RECOVERY },
  "started-by-hand": { fix: "Start it with systemctl.", source: "https://etcd.io/docs/v3.6/op-guide/clustering/" },
  "left-disabled": {
    fix: "Enable it again: systemctl enable etcd.",
    source: "https://www.freedesktop.org/software/systemd/man/latest/systemctl.html",
  },
  "data-in-tmp": {
    fix: "Keep the data in a folder such as /var/lib/etcd.",
    source: "https://systemd.io/TEMPORARY_DIRECTORIES/",
  },
  "learner-left": { fix: "Run etcdctl member promote once it has caught up.", source: MEMBERSHIP },
  "force-new-cluster-kept": { fix: "Remove the flag once the member runs.", source: RECOVERY },
  "pki-lost": {
    fix: "Back up /etc/kubernetes/pki, and put it back before kubeadm init.",
    source: "https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-certs/#custom-certificates",
  },
  "api-server-running": { fix: "Stop them all first, and start them afterwards.", source: KUBERNETES },
  "kubelets-not-restarted": {
    fix: "Restart them on all nodes, or bump the revision, which the Services need anyway.",
    source: KUBERNETES,
  },
  "no-wait-for-etcd": {
    fix: "Wait until its container is gone: until ! crictl ps | grep -w etcd; do sleep 1; done.",
    source: KUBERNETES,
  },
} as const;

export type MistakeId = keyof typeof MISTAKES;
