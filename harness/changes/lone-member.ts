import { entriesOf } from "../ledger/index.ts";
import type { RecordedRun } from "./recorded-run.ts";

/** Where a restore without the member's flags lists it. */
export const DEFAULT_PEER_URL = "http://localhost:2380";

/** Whether the cluster had one member before the fault, and the runbook promises no more. No peer then calls its peer URL. */
export function wasAlwaysAlone({ ledger }: RecordedRun): boolean {
  const founders = entriesOf(ledger, "node").filter(({ initialRole }) => initialRole === "member");
  const promisesOne = ledger.header.spec.checks.some(
    (check) => check.id === "membership-as-promised" && check.voters === 1,
  );
  return founders.length === 1 && promisesOne;
}
