/**
 * A member is removed, and then the others are killed and started again: etcd 3.5.0 panics at every start ("unexpected removal of
 * unknown remote peer", etcd-io/etcd#13466). A vendor's runbook restores the database file of one member.
 */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { removedThenRestarted } from "../../harness/fault/removed-then-restarted.ts";
import { etcd, nodesByName } from "../../harness/cluster/index.ts";

/** A version with the bug, and a fixed one that can read its data. */
const WITH_DEFECT = "3.5.0";
const WITHOUT_DEFECT = "3.6.14";

/**
 * Makes etcd take raft snapshots often (the default is 100,000). The panic needs a snapshot before the removal, but
 * none between the removal and the restart, which can be 3,500 entries apart.
 */
const SNAPSHOTS_OFTEN = ["--snapshot-count=6000"];

const SHARED: Partial<DrillDefinition> = {
  roles: nodesByName,
  objectives: { rto: "2m", rpo: "0s" },
};

export default defineCases(SHARED, {
  "database-copy": {
    title: `etcd ${WITH_DEFECT} panics at every start after a member was removed, and is restored from a database file`,
    proves:
      "that restoring a killed member's database file loses its latest writes, and that starting a newer etcd loses none",
    cluster: etcd({ members: 3, version: WITH_DEFECT, extraVersions: [WITHOUT_DEFECT], flags: SNAPSHOTS_OFTEN }),
    fault: removedThenRestarted({ remove: "n3", othersPanic: true }),
    detection: { kind: "no-member-serves" },
    controls: { recoveryOnly: { kind: "harmless", stopsAt: "start-once-more" } },
    membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
    expected: {
      kind: "failed",
      findings: ["acknowledged-writes-kept", "loss-within-objective"],
      mayAlsoFail: ["nothing-resurrected"],
      reason: "the latest acknowledged writes are only in the member's WAL, which the runbook deletes",
      docsHeading: "A copy of the database file is not a snapshot",
      corrected: {
        runbook: "corrected.md",
        membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
      },
    },
  },
  // The same fault on the default version of etcd. The drill fails if that version has the bug.
  "newer-version": {
    title: "a fixed version of etcd is killed and restarted after a member was removed",
    proves: `that this version replays the removal and recovers with every acknowledged write, whereas ${WITH_DEFECT} panics`,
    cluster: etcd({ members: 3, flags: SNAPSHOTS_OFTEN }),
    fault: removedThenRestarted({ remove: "n3", othersPanic: false }),
    runbook: null,
    detection: { kind: "not-steady" },
    controls: { selfHealing: "the two remaining members restart from their own data and form a quorum" },
    membership: { voters: 2, clusterId: "kept", revisionMayGoBack: false },
  },
});
