/**
 * Verifies the runbook's failure tolerance table: how many members a cluster of each size can lose before writes fail. No
 * recovery steps run; all members restart at the end.
 */
import { defineDrill, etcd, loseOneByOne, type PromisedService } from "drillbook";

/** The runbook's table of how many members a cluster of each size can lose without losing quorum. */
const FAILURE_TOLERANCE_BY_SIZE = { 1: 0, 2: 0, 3: 1, 4: 1, 5: 2, 6: 2, 7: 3, 8: 3, 9: 4 };

export default Object.entries(FAILURE_TOLERANCE_BY_SIZE).map(([size, tolerance]) => {
  const members = Number(size);
  return defineDrill({
    case: `members-${members}`,
    title: `an etcd cluster of ${members} loses its members one after another`,
    proves: `that ${members === 1 ? "a single member" : `${members} members`} can tolerate the loss of ${tolerance}; after more losses only local reads work, and no acknowledged write is lost`,
    cluster: etcd({ members }),
    fault: loseOneByOne(),
    runbook: null,
    detection: {
      kind: "none",
      reason: "there is no recovery procedure; the members are restarted when the fault ends",
    },
    // The RTO allows for losing up to nine members, each with a one-second measurement and an election.
    objectives: { rto: "2m", rpo: "0s" },
    membership: { clusterId: "kept", revisionMayGoBack: false },
    service: expectedServiceAfterEachLoss(members, tolerance),
    controls: { selfHealing: "all members are restarted when the fault ends" },
    // Every member is probed and applies every write, so the load grows with the square of the size. At these rates,
    // nine members fit on two cores.
    settings: { writesPerSecond: 20, readsPerSecond: 10, serviceProbePeriodMs: 250, clusterProbePeriodMs: 1000 },
  });
});

function expectedServiceAfterEachLoss(members: number, tolerance: number): readonly PromisedService[] {
  return Array.from({ length: members }, (_, index): PromisedService => {
    const lost = index + 1;
    return { lost, service: lost <= tolerance ? "writable" : lost < members ? "readable" : "down" };
  });
}
