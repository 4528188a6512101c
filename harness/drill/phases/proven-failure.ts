/** Notices a failure that is proven before the wait for the recovery ends, so that the wait can end sooner. */
import {
  addRollbackEvidence,
  endsEarlyAfterRollback,
  graceMsAfterRollback,
  NO_ROLLBACK_EVIDENCE,
} from "../../analysis/measure/index.ts";
import type { Observer } from "../observe/observer.ts";
import type { RunningDrill } from "./stage.ts";

type Watched = Pick<RunningDrill, "ledger" | "spec"> & {
  readonly observers: Pick<RunningDrill["observers"], "service">;
};

/** Records `failure-proven` once a put after the runbook gets a lower revision than one before the fault. */
export function watchForProvenFailure({ ledger, observers, spec }: Watched): Observer {
  if (!endsEarlyAfterRollback(spec)) return {};

  let evidence = NO_ROLLBACK_EVIDENCE;
  const subscription = ledger.subscribe((entry) => {
    const wasProven = evidence.isProven;
    evidence = addRollbackEvidence(evidence, entry);
    if (wasProven || !evidence.isProven) return;

    const grace = observers.service && { graceMs: graceMsAfterRollback(spec) };
    ledger.record({ kind: "failure-proven", atMs: entry.atMs, check: "revision-monotonic", ...grace });
  });
  return { [Symbol.asyncDispose]: async () => subscription[Symbol.dispose]() };
}
