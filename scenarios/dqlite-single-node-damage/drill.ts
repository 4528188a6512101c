/**
 * Kills three dqlite members, corrupts a file on one, and restarts all without a runbook. Depending on the damage, that member either
 * catches up from its peers or fails to start.
 */
import { defineDrill, type Drill } from "../../harness/drill/index.ts";
import { damagedWhileDown, type StoreDamage } from "../../harness/fault/damaged-while-down.ts";
import { failedAndHealthy } from "../../harness/cluster/index.ts";
import { DQLITE_HEALS, NEEDS_FAILED_MEMBER } from "../shared.ts";

/** How long all members stay down. This is enough for the probes to confirm the fault. */
const DOWN_FOR_MS = 5000;

/** The expected failure if the damaged member cannot start: it stays down until an operator replaces it. */
const FAILS_TO_START: Drill["expected"] = {
  kind: "failed",
  findings: ["converged", "every-member-writes"],
  because: "a member that does not start from its files stays away, and the two others serve without it",
  story: "A dqlite member that does not start from a damaged file stays away",
  corrected: {
    runbook: "replace.md",
    roles: failedAndHealthy,
    detection: { kind: "not-steady" },
    controls: NEEDS_FAILED_MEMBER,
    // Delay the alert until the downtime and the following election are over.
    settings: { unavailableForMs: 20_000, detectWithinMs: 40_000 },
  },
};

interface DamageCase {
  readonly damage: StoreDamage;
  /** How the member handles the damage, for the description. Null if it fails to start. */
  readonly reaction: string | null;
}

/** The kinds of damage, and how the damaged member reacts. The two other members still have all entries. */
const CASES: readonly DamageCase[] = [
  { damage: "open-segment-byte", reaction: "cuts its log off there" },
  { damage: "open-segment-missing", reaction: "goes on without it" },
  { damage: "last-closed-segment-byte", reaction: "sets it aside with all that came later" },
  { damage: "open-segment-truncated", reaction: null },
  { damage: "snapshot-byte", reaction: null },
];

export default CASES.map(({ damage, reaction }) =>
  defineDrill({
    ...DQLITE_HEALS,
    case: damage,
    title: "three dqlite members are down, a file of one is damaged, and all are started again",
    proves:
      reaction === null
        ? "that the member does not start, that the two others serve on, and that a runbook brings a third voter back without loss"
        : `that the member ${reaction} and gets the rest from the others, so that nothing is lost and nobody needs to act`,
    fault: damagedWhileDown({ target: "a-follower", damage, stopMode: "killed", lasts: { forMs: DOWN_FOR_MS } }),
    // The RTO includes the fault's filler writes, which can take a minute on a busy host.
    objectives: { rto: "2m", rpo: "0s" },
    expected: reaction === null ? FAILS_TO_START : { kind: "passed" },
    controls: { selfHealing: "the machines start their members again" },
  }),
);
