/** The recovery phase: runs the runbook, or a control's substitute. */
import { messageOf } from "../core/index.ts";
import { alertRule } from "../measure/index.ts";
import { followRunbook, stepsOf, type Runbook, type Subject } from "../runbook/index.ts";
import type { RoleBinding } from "../system/index.ts";
import { diagnose, pointAt } from "./diagnosis.ts";
import { placesOf } from "./views.ts";
import { awaitEntry, enterPhase, type Stage } from "./stage.ts";

/**
 * Waits for the alert, diagnoses the cluster and runs the runbook.
 * @param prepared the roles that the preparation has bound; they stay.
 * @returns null when nothing was detected, so that nobody acts.
 */
export async function respond(
  stage: Stage,
  runbook: Runbook,
  prepared: readonly RoleBinding[],
): Promise<AsyncDisposable | null> {
  enterPhase(stage, "detection");
  if (!(await detect(stage))) return null;
  const findsOutItself = stepsOf(runbook, "recovery").some(({ namesCluster }) => namesCluster);
  const subject = await diagnose(stage, prepared, { findsOutItself });
  const named = async (name: string): Promise<Subject | null> =>
    pointAt(stage, prepared, { name, because: "the runbook names it" });
  return recover(stage, { runbook, subject, named });
}

interface Following {
  readonly runbook: Runbook;
  /** The initial target cluster. */
  readonly subject: Subject;
  /** The target after a step has named the cluster. */
  readonly named: (name: string) => Promise<Subject | null>;
}

/** Disposing stops any background restarts. */
async function recover(stage: Stage, { runbook, subject, named }: Following): Promise<AsyncDisposable> {
  switch (stage.plan.control.kind) {
    case "none":
    case "recovery-only":
      enterPhase(stage, "runbook");
      await followRunbook({
        runbook,
        part: "recovery",
        reading: stage.plan.reading,
        ...subject,
        pointAt: named,
        recorder: stage.ledger,
        run: stage.run,
      });
      return NOTHING;
    case "restart-only":
      enterPhase(stage, "runbook");
      return keepEverythingStarted(stage);
    case "no-fault":
    case "no-recovery":
      return NOTHING;
  }
}

const NOTHING: AsyncDisposable = { [Symbol.asyncDispose]: async () => Promise.resolve() };

/** Far below a recovery time. */
const POLL_EVERY_MS = 1000;

/** Keeps restarting stopped members, like systemd or a kubelet. */
function keepEverythingStarted(stage: Stage): AsyncDisposable {
  const { cluster, ledger, run } = stage;
  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, run.signal]);
  let told: string | null = null;
  const look = async (): Promise<void> => {
    for (const { machine, process, startsAs } of cluster.nodes) {
      if (startsAs === "spare" || signal.aborted || machine.isRunning(process)) continue;
      // One failed start must not block the others. The node's log has the error.
      await machine.start(process, "control").catch((error: unknown) => (told ??= messageOf(error)));
    }
  };
  const keeping = (async (): Promise<void> => {
    while (!signal.aborted) {
      await look();
      await run.clock.sleep(POLL_EVERY_MS, signal).catch(() => undefined);
    }
  })();
  return {
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await keeping;
      if (told !== null) {
        ledger.record({ kind: "trouble", atMs: run.clock.nowMs(), outcome: "broken", phase: "runbook", message: told });
      }
    },
  };
}

/** Waits for the alert and records it. Returns false on timeout, and then the runbook does not run. */
async function detect(stage: Stage): Promise<boolean> {
  const { ledger, plan, run, settings } = stage;
  // Maintenance and this control start without an alert.
  if (plan.control.kind === "recovery-only" || plan.detection.kind === "none") return true;
  // Sees every reply from here on. Earlier replies may also postdate the injection.
  const rule = alertRule(plan, placesOf(stage), { notBeforeMs: run.clock.nowMs() });
  const fired = await awaitEntry(stage, settings.detectWithinMs, (entry) => {
    rule.observe(entry);
    return rule.firedAtMs() !== null;
  });
  if (fired) ledger.record({ kind: "detection", atMs: run.clock.nowMs(), rule: rule.words });
  return fired;
}
