/** Maintenance: defragments etcd's databases one member at a time. */
import { defineCases, etcd, fragment, type DrillDefinition } from "drillbook";
import { DEFRAGMENTATION_CONTROLS } from "../../shared.ts";

/** The free space to create in each database. It makes defragmenting slow enough for health probes to notice. */
const FREE_BYTES = 16 * 1024 * 1024;

const SHARED: Partial<DrillDefinition> = {
  fault: fragment({ freeBytes: FREE_BYTES }),
  // The RTO is ten times the duration measured on two cores.
  objectives: { rto: "30s", rpo: "0s" },
  controls: DEFRAGMENTATION_CONTROLS,
};

export default defineCases(SHARED, {
  "one-member": {
    title: "the only etcd member is defragmented",
    proves: "that a one-member cluster keeps every acknowledged write through a defragmentation",
    cluster: etcd({ members: 1 }),
    runbook: "one-member.md",
    membership: { voters: 1, clusterId: "kept", revisionMayGoBack: false },
  },
  "three-members": {
    title: "three etcd members are defragmented one after another, the leader last",
    proves: "that every database file shrinks, and that no acknowledged write is lost",
    cluster: etcd({ members: 3 }),
    runbook: "several-members.md",
    membership: { clusterId: "kept" },
  },
});
