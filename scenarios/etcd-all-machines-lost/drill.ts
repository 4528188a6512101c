/** All etcd machines are deleted. The cluster is rebuilt on new machines from one machine's backup. */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { backedUpAndNew, etcd } from "../../harness/cluster/index.ts";
import { ALL_MACHINES_LOST } from "../shared.ts";

const SHARED: Partial<DrillDefinition> = {
  cluster: etcd({ members: 3, spares: 3 }),
  ...ALL_MACHINES_LOST,
  preparation: backedUpAndNew,
  recoveryPoint: { kind: "backup", step: "copy-machine", description: "one machine's copy from before the fault" },
  // The RTO is four times the recovery time measured on two cores, which includes three joins and four graceful stops.
  objectives: { rto: "4m", rpo: "1m" },
  membership: { voters: 3, clusterId: "kept", revisionMayGoBack: true },
};

export default defineCases(SHARED, {
  "forced-once": {
    title: "every etcd machine is deleted, and the cluster is rebuilt from the copy of one of them",
    proves:
      "that a copy of a running member's machine, with its certificates and start file, becomes a cluster on new machines that holds all that the copy held",
    runbook: "runbook.md",
  },
  "forced-twice": {
    title: "every etcd machine is deleted, and the rebuilt member loses its majority once more on the way",
    proves:
      "that forcing a new cluster a second time is safe, when a member was added that is not there and the member list times out",
    runbook: "runbook-forced-twice.md",
  },
});
