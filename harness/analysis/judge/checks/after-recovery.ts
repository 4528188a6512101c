/** Checks for problems after the recovery: damage that remains, a panic, an old member that rejoins, or a failing upgrade. */
import { listOf, minorOf, plural, unique } from "../../../core/index.ts";
import { effectiveSettings, listHosts, type EntryOf } from "../../../ledger/index.ts";
import { restartEndEntry } from "../../measure/index.ts";
import {
  failed,
  inconclusive,
  inconclusiveDueTo,
  notRecoveredResult,
  passed,
  skipped,
  FULL_RUNS,
  type Checks,
} from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { restartGapReason, type EvidenceGap, type DataGap } from "../failure/gaps.ts";
import { describeNoise } from "../excuses/noise.ts";
import { judgeOldData } from "./old-data.ts";
import { quietPeriodsEndMs } from "./quiet-periods.ts";

export const AFTER_RECOVERY_CHECKS = {
  /** A check counts against the runbook only if it held before the fault. */
  "user-checks": {
    proves: "Each check in the drill's `verify` passed before the fault, and again after the recovery.",
    reason: "A healthy datastore doesn't mean that your application works. Only you know what else it needs.",
    source: "docs/reference/drill-file.md#your-own-checks",
    appliesTo: FULL_RUNS,
    parameters: ({ userChecks: names = [] }) => (names.length === 0 ? null : { names }),
    judge: (evidence, { names }) => {
      const { ledger, timeline } = evidence;
      if (timeline.steadyAgainSinceMs === null) return notRecoveredResult();

      const results = names.map((name) => decisiveResultOf(name, evidence));
      const details = names.map((name, index) => describeUserCheck(name, results[index]));

      const failure = results.find((result) => result?.holds === false);
      if (failure !== undefined) {
        return failed(`Your check ${details[results.indexOf(failure)]}.`, details, {
          fromMs: failure.sentAtMs,
          untilMs: failure.atMs,
        });
      }
      if (results.every((result) => result?.holds === true)) {
        return passed(`Your checks passed: ${names.join("; ")}.`, details);
      }

      return inconclusive("Not all of your checks ran before the fault and after the recovery.", details, [
        restartGapReason(ledger),
      ]);
    },
  },

  /** Applies to faults that do not stop the cluster from serving, such as a fragmented database. */
  "damage-repaired": {
    proves: "The runbook repaired the damage that the fault caused.",
    reason:
      "Some damage causes no outage. For example, a fragmented etcd serves every request, so it would pass all other checks.",
    source: "https://etcd.io/docs/v3.6/op-guide/maintenance/",
    parameters: ({ hasDamageProbe }) => (hasDamageProbe ? {} : null),
    judge: ({ all, ledger, timeline }) => {
      if (timeline.steadyAgainSinceMs === null) return notRecoveredResult();

      // The probe runs only if the drill goes on to the restart.
      const probe = all("witness").find(({ when }) => when === "recovered");
      if (probe === undefined) {
        return inconclusive(
          "It is not known whether the damage is repaired: no probe ran.",
          [],
          [restartGapReason(ledger)],
        );
      }

      const { detail, seen } = probe;
      if (seen === null) return inconclusive(`It is not known whether the damage is repaired: ${detail}.`);
      return seen
        ? failed(`The cluster is available, but the damage remains: ${detail}.`)
        : passed(`The damage is repaired: ${detail}.`);
    },
  },

  /** Only log lines written after the recovery count. If a line's time is uncertain, the check is inconclusive. */
  "no-fatal-log-line": {
    proves: "After the recovery, no member logged a fatal error or a panic.",
    reason:
      "A badly restored member can start normally and panic later, when the leader refers to an entry that is missing from its log.",
    source: "https://github.com/etcd-io/etcd/issues/13509",
    appliesTo: FULL_RUNS,
    judge: (evidence) => {
      const { all, hostOf, nodes, timeline } = evidence;
      const sinceMs = timeline.steadyAgainSinceMs;
      if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      if (nodes.length === 0) return inconclusive("The run recorded no nodes.");
      if (sinceMs === null) return notRecoveredResult();

      const untilMs = quietPeriodsEndMs(evidence);
      const candidateLines = all("log-line").filter((entry) => entry.atMs >= sinceMs && entry.notBeforeMs <= untilMs);
      const certainLines = candidateLines.filter((entry) => entry.notBeforeMs >= sinceMs && entry.atMs <= untilMs);
      const describe = ({ line, node, process }: EntryOf<"log-line">): string => `${hostOf(node)}: ${process}: ${line}`;
      if (certainLines.length > 0) {
        return failed(
          `The members logged ${plural(certainLines.length, "fatal line")} after the recovery.`,
          certainLines.map(describe),
        );
      }

      const dataGaps = [
        ...candidateLines.map((entry): DataGap => ({
          description: `possibly outside that period: ${describe(entry)}`,
          gap: "unexplained",
        })),
        ...nodes.flatMap((node) => findLogScanGap(evidence, node, sinceMs) ?? []),
      ];

      return dataGaps.length > 0
        ? inconclusiveDueTo("It is not known whether a fatal line was logged after the recovery.", dataGaps)
        : passed(`No fatal line or panic in the logs of ${nodes.length} members after the recovery.`);
    },
  },

  /**
   * Lost members are restarted on their pre-fault data. Passes only if each was rejected (shown by its log or a refused
   * write) or could not be started. An exit for any other reason makes the check inconclusive.
   */
  "old-data-cannot-rejoin": {
    proves:
      "When lost members came back with their old data and configuration, they could neither rejoin the cluster nor serve requests.",
    reason:
      "A machine that you considered lost can come back. Unless the runbook removed or fenced its member, it can serve stale data.",
    source: "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/",
    needsOldCluster: true,
    judge: judgeOldData,
  },

  /** Fails only if a member exits with a fatal error on the new version. A slow member makes it inconclusive. */
  "can-be-upgraded": {
    proves:
      "All recovered members start on the next minor version and accept a write. Only with `--upgrade` or `checkUpgrade`.",
    reason:
      "A recovery can break the next upgrade. For example, a cluster that was rebuilt with learners on etcd 3.5.1 to 3.5.19 doesn't start on 3.6.",
    source: "https://github.com/etcd-io/etcd/issues/19557",
    parameters: ({ triesUpgrade }) => (triesUpgrade ? { isRequested: true } : null),
    judge: (evidence, { isRequested }) => {
      const { all, hostOf, ledger } = evidence;
      const upgrade = all("upgrade").at(-1);
      if (upgrade === undefined) return inconclusive("The upgrade was not attempted.", [], [restartGapReason(ledger)]);

      const { members, skipReason } = upgrade;
      if (skipReason !== null) {
        const summary = `Upgrade not checked: ${skipReason}.`;
        return isRequested ? inconclusive(summary) : skipped(summary);
      }

      const { programs } = ledger.header.environment;
      const newProgram = programs.find(({ name }) => name.endsWith("-next"));
      const oldProgram = programs.find(({ name }) => `${name}-next` === newProgram?.name);
      if (newProgram === undefined || oldProgram === undefined) {
        return inconclusive("The ledger does not show which version was tried.");
      }

      const newRelease = `${oldProgram.name} ${newProgram.version}`;
      const crashedMembers = members.filter(
        ({ fatalLine, isRunning }) => !isRunning && fatalLine !== null && !isHostError(fatalLine),
      );

      // If the harness failed to restart a lost member on its old data, it may have left a data directory missing.
      const oldDataTestFailed = all("old-data").some(({ event }) => event === "failed");
      if (crashedMembers.length > 0 && !oldDataTestFailed) {
        const crashedHosts = listHosts(ledger, crashedMembers);
        const error = extractErrorField(crashedMembers[0]?.fatalLine ?? "");
        const oldMinorVersion = minorOf(oldProgram.version);
        return failed(
          `The recovered cluster cannot be upgraded: ${newRelease} does not start on the data of ${crashedHosts} (${error}), although ${oldProgram.version} did. ` +
            `If that is not the latest ${oldMinorVersion} release, drill again with the latest one, to see whether it has the same problem.`,
          crashedMembers.map(({ fatalLine, node }) => `${hostOf(node)}: ${fatalLine}`),
        );
      }

      const uncertainties = members.flatMap(({ fatalLine, node, isRunning, write }) => {
        if (!isRunning) return `${hostOf(node)} exited: ${fatalLine ?? "its log does not say why"}`;
        return write === "acknowledged" ? [] : `${hostOf(node)} accepted no write in time`;
      });
      if (uncertainties.length > 0 || members.length === 0) {
        return inconclusive(
          `It is not known whether the recovered cluster can be upgraded to ${newRelease}.`,
          uncertainties,
        );
      }

      const result = passed(
        `${newRelease} started on the data of ${members.length} members and accepted a write through each.`,
      );
      const flags = flagsLeftOutOfUpgrade(evidence);
      if (flags.length === 0) return result;

      const note = `The upgrade was checked without ${listOf(flags)}, which the unit had before the fault and ${newRelease} rejects`;
      return { ...result, notes: [note] };
    },
  },
} satisfies Partial<Checks>;

/** The flags that a member had at its last start before the upgrade, and not on the next version. */
function flagsLeftOutOfUpgrade({ all }: Evidence): readonly string[] {
  const upgradeAtMs = all("phase").find(({ phase }) => phase === "upgrade")?.atMs ?? Infinity;
  const starts = all("process").filter(({ event }) => event === "started");
  const { after = [], before = [] } = Object.groupBy(starts, ({ atMs }) => (atMs < upgradeAtMs ? "before" : "after"));

  const names = after.flatMap((upgraded) => {
    const last = before.findLast(({ node, process }) => node === upgraded.node && process === upgraded.process);
    return last === undefined ? [] : [...flagNamesOf(last).difference(flagNamesOf(upgraded))];
  });
  return unique(names).map((name) => `--${name}`);
}

function flagNamesOf({ command }: EntryOf<"process">): ReadonlySet<string> {
  return new Set(effectiveSettings({ command: command ?? [], variables: [] }).keys());
}

/** The worst of one check's results after the fault. Undefined if it has none that counts. */
function decisiveResultOf(name: string, evidence: Evidence): EntryOf<"user-check"> | undefined {
  const results = evidence.all("user-check").filter((result) => result.name === name);
  if (!results.some(({ holds, when }) => when === "before" && holds === true)) return undefined;

  // Prefer a failure without noise, so that an overload during one failure does not excuse another.
  const failures = results.filter(({ holds }) => holds === false);
  const failureWithoutNoise = failures.find(
    ({ atMs, sentAtMs }) => describeNoise(evidence, { fromMs: sentAtMs, untilMs: atMs }) === undefined,
  );

  const unknown = results.find(({ holds }) => holds === null);
  return failureWithoutNoise ?? failures[0] ?? unknown ?? results.find(({ when }) => when === "after");
}

function describeUserCheck(name: string, result: EntryOf<"user-check"> | undefined): string {
  const detail = result?.detail ? `: ${result.detail}` : "";
  if (result?.holds === true) return `"${name}" passed${detail}`;
  if (result?.holds !== false) return `"${name}" was not checked${detail}`;

  const moment = result.when === "recovered" ? "the recovery" : "the recovery and Drillbook's restart";
  return `"${name}" failed after ${moment}${detail}`;
}

/** How often the members' logs are read. Must equal the interval in harness/drill/observe/members/logs.ts. */
const LOG_POLL_INTERVAL_MS = 500;

/** Describes the part of the node's log that was not scanned for errors, or returns null if there is none. */
function findLogScanGap(evidence: Evidence, node: string, sinceMs: number): DataGap | null {
  const { all, hostOf, ledger } = evidence;
  const makeGap = (text: string, gap: EvidenceGap = "unexplained"): DataGap => ({
    description: `${hostOf(node)}: ${text}`,
    gap,
  });
  const scan = all("log-scan").find((entry) => entry.node === node);
  if (scan === undefined) return makeGap("its log was not scanned");
  if (scan.reason !== null) return makeGap(scan.reason);
  if (scan.bytes === 0) return makeGap("its log is empty, so the member's output was not captured");

  const restartEnd = restartEndEntry(ledger);
  const untilMs = quietPeriodsEndMs(evidence);
  // The log scan must last until the restart and the last probe have ended. One poll interval is tolerated.
  const scanEndsEarly =
    scan.untilMs < Math.max(restartEnd?.atMs ?? 0, untilMs - LOG_POLL_INTERVAL_MS) ||
    [...all("service-probe"), ...all("cluster-probe")].some(({ atMs }) => atMs > scan.untilMs && atMs <= untilMs);
  if (scan.fromMs > sinceMs || scanEndsEarly) {
    return makeGap("its log was not scanned for the whole period after the recovery");
  }

  // If the rolling restart did not finish, the member could still have panicked later.
  return restartEnd ? null : makeGap("its log does not cover a complete restart", restartGapReason(ledger));
}

/** Fatal errors that are caused by the host rather than by the member's data. */
const HOST_ERRORS = [
  "address already in use",
  "no space left on device",
  "too many open files",
  "cannot allocate memory",
];

function isHostError(line: string): boolean {
  return HOST_ERRORS.some((error) => line.toLowerCase().includes(error));
}

function extractErrorField(line: string): string {
  return /"error":"((?:[^"\\]|\\.)*)"/.exec(line)?.[1] ?? line;
}
