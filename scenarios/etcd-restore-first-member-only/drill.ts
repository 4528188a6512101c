/**
 * After quorum loss, a vendor's runbook restores a snapshot on the first member only, and the others start empty. The empty
 * members are interchangeable, so three cases cover every start order.
 */
import { defineDrill } from "../../harness/drill/index.ts";
import { loseMajority } from "../../harness/fault/lose-majority.ts";
import { etcd } from "../../harness/cluster/index.ts";
import { restoreRoles, healthyClusterRoles, type StartOrder } from "./roles.ts";

const ORDERS: Readonly<Record<string, StartOrder>> = {
  "restored-starts-first": ["first", "second", "third"],
  "restored-starts-second": ["second", "first", "third"],
  "restored-starts-last": ["second", "third", "first"],
};

export default Object.entries(ORDERS).map(([name, order]) =>
  defineDrill({
    case: name,
    title: `a snapshot is restored on the first of three members only, which starts ${name.replace("restored-starts-", "")}`,
    proves:
      "that members which start with empty folders beside a restored one serve other data than it does, and that a restore on all members keeps everything",
    cluster: etcd({ members: 3 }),
    fault: loseMajority({ survivor: "leader" }),
    roles: restoreRoles(order),
    recoveryPoint: {
      kind: "survivor-commit",
      description: "what the survivor, the leader at the time of the fault, had committed when its snapshot was saved",
    },
    expected: {
      kind: "failed",
      findings: [
        "converged",
        "acknowledged-writes-kept",
        "loss-within-objective",
        "members-agree",
        "revision-not-back",
      ],
      alsoPossible: ["nothing-resurrected", "nothing-duplicated", "transactions-whole", "watches-told"],
      because:
        "members that start with empty folders beside a restored one are sent nothing of what it holds, and serve an empty store as members of the same cluster",
      story: "Restored on the first member only",
      corrected: {
        runbook: "corrected.md",
        membership: { voters: 3, clusterId: "changed", revisionMayGoBack: false },
        settings: {},
      },
    },
    // Use a short timeout, because members that have diverged never converge.
    settings: { convergeWithinMs: 12_000 },
    objectives: { rto: "1m", rpo: "0s" },
    controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-no-leader", roles: healthyClusterRoles(order) } },
    membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
  }),
);
