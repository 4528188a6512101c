/** metrics.prom: the state of each drill, for Prometheus. */
import { OUTCOMES_WORST_FIRST } from "../../core/index.ts";
import { recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { backupSeriesOf, isSuperseded, type Trend } from "./history.ts";

const LABEL_NAMES = [
  "drill",
  "version",
  "substrate",
  "runbook",
  "expected",
  "member",
  "generated_bytes",
  "backup",
  "options",
] as const;

/** Renders Prometheus metrics. Drops configurations over a week older than the drill's last run, so alerts clear. */
export async function renderMetrics(trends: readonly Trend[]): Promise<string> {
  // Only `drillbook history` should pay for loading this library.
  const { Gauge, Registry } = await import("prom-client");
  const registry = new Registry();
  const gauge = (name: string, help: string, labelNames: readonly string[] = LABEL_NAMES) =>
    new Gauge({ name: `drillbook_${name}`, help, labelNames, registers: [registry] });

  const lastOutcome = gauge("outcome", "1 for the outcome of the last run.", [...LABEL_NAMES, "outcome"]);
  const failing = gauge("failing", "1 if the last valid run failed.");
  const recovery = gauge("recovery_seconds", "Recovery time of the last valid run. Absent if it was not measured.");
  const lostWrites = gauge("lost_writes", "Acknowledged writes that the last valid run lost.");
  const isLossLowerBound = gauge(
    "lost_writes_is_lower_bound",
    "1 if more writes may be lost than drillbook_lost_writes says, because some members could not be read.",
  );

  // Export a timestamp and not an age, because an age would go stale once the drills stop running.
  const lastValidStart = gauge(
    "last_valid_timestamp_seconds",
    "Start of the last run that passed or failed, or 0. Subtract it from time() for its age.",
  );

  for (const { failingSince, last, lastValid } of trends) {
    if (isSuperseded(last, trends)) continue;

    const labels = labelsOf(last);
    for (const outcome of OUTCOMES_WORST_FIRST) {
      lastOutcome.set({ ...labels, outcome }, Number(outcome === last.outcome));
    }
    failing.set(labels, failingSince ? 1 : 0);
    lastValidStart.set(labels, lastValid ? Date.parse(lastValid.startedAt) / 1000 : 0);

    const recoveryMs = lastValid && recoveryMsOf(lastValid);
    if (recoveryMs) recovery.set(labels, recoveryMs.high / 1000);

    const loss = lastValid?.lostWrites;
    if (loss) {
      lostWrites.set(labels, loss.low);
      isLossLowerBound.set(labels, Number(loss.isLowerBound === true));
    }
  }

  return registry.metrics();
}

function labelsOf(run: RunRecord): Partial<Record<(typeof LABEL_NAMES)[number], string>> {
  return {
    drill: run.drillId,
    version: run.programs,
    substrate: run.substrate,
    runbook: run.runbook?.file ?? "",
    expected: run.expectsFailure ? "failed" : "passed",
    ...(run.member && { member: run.member }),
    ...(run.generatedBytes !== undefined && { generated_bytes: String(run.generatedBytes) }),
    ...(run.startBackup && { backup: backupSeriesOf(run) ?? "" }),
    ...(run.options !== undefined && { options: run.options }),
  };
}
