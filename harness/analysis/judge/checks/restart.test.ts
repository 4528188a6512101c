import {
  AT,
  cutAt,
  healthyLedger,
  patchEntries,
  patchStatuses,
  withFailedProbes,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { registerPlantedBugTests } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { Ledger } from "../../../ledger/index.ts";

const CHECK = "survives-rolling-restart";
const HEALTHY = healthyLedger();

const GAVE_UP = patchEntries(HEALTHY, "restart", { event: "steady-again" }, { event: "not-steady" });

function inOtherCluster(ledger: Ledger): Ledger {
  return patchStatuses(ledger, (status) => ({ ...status, clusterId: "5" }), AT.rollingRestart);
}

registerPlantedBugTests([
  [
    CHECK,
    "the ledger ends during the wait",
    cutAt(HEALTHY, AT.steadyAfterRestart),
    "inconclusive",
    "does not show whether",
  ],
  [CHECK, "the drill gave up while no probe was failing", GAVE_UP, "inconclusive", "no probe was failing"],
  [
    CHECK,
    "the drill gave up on a member that takes no writes",
    withFailedProbes(GAVE_UP, "n2", AT.allRestarted, Infinity),
    "failed",
    "did not survive",
  ],
  [CHECK, "the drill gave up on members of another cluster", inOtherCluster(GAVE_UP), "failed", "different member ID"],
]);
