/** What is the same of every drill in which one of three members fails, the others keep the quorum, and a runbook brings a third one back. */
import type { Drill, DrillDefinition } from "../harness/drill/index.ts";
import { etcd, failedAndHealthy } from "../harness/system/index.ts";

/** Nothing that was acknowledged may go, since a majority has it. */
export const TWO_KEEP_ALL: Drill["recoveryPoint"] = {
  kind: "everything",
  description: "two members keep all their data, so nothing that was acknowledged may be lost",
};

/** Whatever the store is. */
export const ONE_MEMBER_FAILS: Omit<
  DrillDefinition,
  "case" | "title" | "proves" | "fault" | "cluster" | "objectives" | "controls"
> = {
  roles: failedAndHealthy,
  // Nobody else's service stops: the alert is about the one member.
  detection: { kind: "not-steady" },
  recoveryPoint: TWO_KEEP_ALL,
  membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
};

export const ONE_ETCD_MEMBER_FAILS: typeof ONE_MEMBER_FAILS & Pick<DrillDefinition, "cluster" | "objectives"> = {
  ...ONE_MEMBER_FAILS,
  cluster: etcd({ members: 3 }),
  // Four times what it takes on two processors that are busy with other work.
  objectives: { rto: "90s", rpo: "0s" },
};

/** The controls where nothing can be taken for the failed member while all is well. */
export const NOBODY_TO_BEGIN_WITH: Drill["controls"] = {
  selfHealing: null,
  recoveryOnly: {
    kind: "not-applicable",
    because: "in a healthy cluster no member is the one that failed, and the runbook has nobody to begin with",
  },
};
