/** Renders the history of runs as terminal text and as Prometheus metrics. */
import { OUTCOMES_WORST_FIRST } from "../core/index.ts";
import { recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { count, describeData, seconds } from "../report/index.ts";
import { ALARM, dayOf, type Trend } from "./history.ts";

export const CHANGE_DETECTION_NOTE: string = `Changes: the last ${ALARM.recentNights} nights are tested against the ${ALARM.recentNights} to ${ALARM.baselineNights} before, with at most 1 false alarm in ${count(1 / ALARM.falseAlarmRate)} nights per drill.`;

export function nameOf({ drillId, programs, runbook, substrate }: RunRecord): string {
  return `${drillId} (${[programs, substrate, runbook?.file].filter(Boolean).join(", ")})`;
}

export function verdictOf({ expectsFailure, outcome }: RunRecord): string {
  return expectsFailure && outcome === "passed" ? "failed as expected" : outcome;
}

export function recoveryText(run: RunRecord): string {
  const recoveryMs = recoveryMsOf(run);
  if (run.recoveryTimeMs?.censored === true) return "not recovered";
  return recoveryMs === null
    ? "not measured"
    : `${seconds(recoveryMs.low, "down")} to ${seconds(recoveryMs.high, "up")}`;
}

export function lossText({ lostWrites }: RunRecord): string {
  return count(lostWrites?.low ?? null);
}

export function factRows(
  { change, failingSince, flaky, last, lastValid, recoveryMs }: Trend,
  now: Date,
): [string, string][] {
  const { high, low, median } = recoveryMs;
  const ageDays = Math.floor((now.getTime() - Date.parse(lastValid?.startedAt ?? "")) / 86_400_000);
  const confidenceText = high === Infinity ? "an interval needs 6 nights" : `95 %: ${seconds(low)} to ${seconds(high)}`;
  const facts = {
    "failing since": failingSince && `${dayOf(failingSince)}; ${lastValid?.messages[0]}`,
    [change && change.newMs < change.oldMs ? "faster" : "slower"]:
      change && `from ${seconds(change.oldMs)} to ${seconds(change.newMs)}, flagged on ${change.day}`,
    "last run": `${verdictOf(last)} on ${dayOf(last)}; recovery time: ${recoveryText(last)}; lost writes: ${lossText(last)}`,
    "time by part":
      typeof last.runbookMs === "number"
        ? `Drillbook's wait for the alert ${seconds(last.alertWaitMs ?? 0)}; runbook ${seconds(last.runbookMs)}`
        : undefined,
    data: describeData(last),
    "last valid run": lastValid
      ? new Intl.RelativeTimeFormat("en", { numeric: "auto" }).format(-ageDays, "day")
      : "never",
    "median recovery": Number.isNaN(median) ? undefined : `${seconds(median)} (${confidenceText})`,
    flakiness:
      flaky.of === 0
        ? undefined
        : `the verdict flipped in ${flaky.flips} of ${flaky.of} reruns of an unchanged runbook`,
  };
  return Object.entries(facts).flatMap(([label, value]) => (value === undefined ? [] : [[label, value]]));
}

/** Renders the trends as text for the terminal. */
export function renderHistory(trends: readonly Trend[], now: Date): string {
  const blocks = trends.map((trend) =>
    [nameOf(trend.last), ...factRows(trend, now).map(([label, value]) => `  ${label.padEnd(17)}${value}`)].join("\n"),
  );
  return `${[...blocks, CHANGE_DETECTION_NOTE].join("\n\n")}\n`;
}

type MetricSample = readonly [value: number | null | undefined, labels?: Record<string, string>];

const METRICS: Readonly<Record<string, readonly [help: string, samples: (trend: Trend) => readonly MetricSample[]]>> = {
  outcome: [
    "1 for the outcome of the last run.",
    ({ last }) => OUTCOMES_WORST_FIRST.map((outcome) => [Number(outcome === last.outcome), { outcome }]),
  ],
  failing: ["1 if the last valid run failed.", ({ failingSince }) => [[failingSince ? 1 : 0]]],
  recovery_seconds: [
    "Recovery time of the last valid run. Absent if it was not measured.",
    ({ lastValid }) => [[lastValid && (recoveryMsOf(lastValid)?.high ?? NaN) / 1000]],
  ],
  lost_writes: ["Acknowledged writes that the last valid run lost.", ({ lastValid }) => [[lastValid?.lostWrites?.low]]],
  // Export a timestamp and not an age, because an age would go stale once the drills stop running.
  last_valid_timestamp_seconds: [
    "Start of the last run that passed or failed, or 0. Subtract it from time() for its age.",
    ({ lastValid }) => [[lastValid ? Date.parse(lastValid.startedAt) / 1000 : 0]],
  ],
};

/** Renders Prometheus metrics. Drops configurations over a week older than the drill's last run, so alerts clear. */
export function renderMetrics(trends: readonly Trend[]): string {
  const isSuperseded = ({ drillId, startedAt }: RunRecord): boolean =>
    trends.some(
      ({ last }) => last.drillId === drillId && Date.parse(last.startedAt) - Date.parse(startedAt) > 7 * 86_400_000,
    );
  const lines: string[] = [];
  for (const [name, [help, samplesOf]] of Object.entries(METRICS)) {
    lines.push(`# HELP drillbook_${name} ${help}`, `# TYPE drillbook_${name} gauge`);
    for (const trend of trends.filter(({ last }) => !isSuperseded(last))) {
      const { drillId: drill, expectsFailure, programs: version, runbook, substrate } = trend.last;
      for (const [value, extraLabels] of samplesOf(trend)) {
        const labels = Object.entries({
          drill,
          version,
          substrate,
          runbook: runbook?.file ?? "",
          expected: expectsFailure ? "failed" : "passed",
          ...extraLabels,
        }).map(([label, text]) => `${label}="${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`);
        if (Number.isFinite(value)) lines.push(`drillbook_${name}{${labels.join()}} ${value}`);
      }
    }
  }
  return `${lines.join("\n")}\n`;
}
