/** What a run has tolerated, changed or left untested, as labelled rows. */
import { formatProbed } from "../../core/index.ts";
import { figuresOf, type DrillResult } from "../judge/index.ts";
import { entriesOf, type Ledger } from "../../ledger/index.ts";
import { inspectionMsSince } from "../measure/index.ts";
import { applicationHintsOf } from "./application.ts";
import { describeReordered, describeToleratedFailures, describeWaitingStarts } from "./departures.ts";
import { describeRecoveryDownloads } from "./downloads.ts";
import type { Fact } from "./facts.ts";
import { toSentence } from "./format.ts";
import { sandboxHintsOf } from "./hints.ts";
import { describeClientChanges, otherClientHintsOf } from "./other-clients.ts";
import { describeGoneFiles } from "./other-services.ts";
import { describeInstall } from "./install.ts";
import { limitsOfPass } from "./limits.ts";
import { plainText } from "./plain-text.ts";
import { describeExpectedFailure, remarksOf, timingRemarksOf } from "./remarks.ts";
import {
  describeEnvironment,
  describeLimitsOfSites,
  describeAutomaticRestarts,
  describeSiteGaps,
  describeSmallerDatabase,
  describeStartsAfterReboot,
} from "./site.ts";
import { describeSkippedPlays, describeStepCoverage, hasRunAsWritten } from "./steps.ts";
import { describeTermRollback } from "./term-rollback.ts";

const MAX_NOTES_IN_VERDICT = 3;

/**
 * The reports show every row. The verdict shows all that limit a pass, and otherwise only those that may explain it,
 * or that no check would fail for, such as a moved backup.
 * @param notes those of the result that the headline has not used.
 */
export function caveatsOf(ledger: Ledger, result: DrillResult, notes: readonly string[]): readonly Fact[] {
  const { findings, outcome, person } = result;
  const { standIns = [] } = ledger.header.spec;
  const isCoverageKnown = outcome !== "interrupted" && person === undefined;
  const allowances = findings.flatMap(({ allowed }) => allowed ?? []);
  const toleratedFailures = describeToleratedFailures(ledger, result).map(({ text }) => text);
  const notesOf = (some: DrillResult["findings"]): readonly string[] =>
    some.flatMap((finding) => finding.notes ?? []).map(toSentence);
  const backupNotes = notesOf(findings.filter(({ checkId }) => checkId === "backup-usable"));
  const checkNotes = notesOf(findings.filter(({ checkId }) => checkId !== "backup-usable"));

  const always = rowsShownIf(true);
  const inPass = rowsShownIf(outcome === "passed");
  const inPassWithDepartures = rowsShownIf(outcome === "passed" && !hasRunAsWritten(ledger));
  const inReport = rowsShownIf(false);

  return [
    ...always("hint", sandboxHintsOf(ledger, result)),
    ...always("hint", otherClientHintsOf(ledger, result)),
    ...always("hint", applicationHintsOf(ledger, result)),
    ...always("expected", describeExpectedFailure(result)),
    ...inReport("expected", result.expected?.asExpected === true ? result.expected.details : []),
    ...inPassWithDepartures("commands", isCoverageKnown ? describeStepCoverage(ledger) : []),
    ...inPass("commands", describeWaitingStarts(ledger)),
    ...always("commands", describeSkippedPlays(ledger)),
    ...always("reordered", describeReordered(ledger)),
    ...always("tolerated", toleratedFailures),
    ...inPass("allowed", allowances),
    ...always("install", describeInstall(ledger)),
    ...always("machines", describeBaseImage(ledger)),
    ...always("downloads", describeRecoveryDownloads(ledger, result.timeline)),
    ...inPass("environment", [describeEnvironment(ledger, result)]),
    ...always("simulated", standIns.length === 0 ? [] : [standIns.join("; ")]),
    ...always("not tested", describeSiteGaps(ledger)),
    ...always("not tested", describeSmallerDatabase(ledger.header.spec, [result])),
    ...inPass("not tested", [...describeNewCluster(result), ...limitsOfPass(ledger, result)]),
    ...inPass("not tested", describeLimitsOfSites(ledger)),
    ...inPass("note", [...describeAutomaticRestarts(ledger), ...timingRemarksOf(ledger, result)]),
    ...always("note", describeInspections(ledger, result)),
    ...always("note", [
      ...remarksOf(ledger, result),
      ...describeStartsAfterReboot(ledger),
      ...describeGoneFiles(ledger, result),
      ...backupNotes,
      ...describeClientChanges(ledger),
      ...describeTermRollback(ledger, result),
      ...describeEarlierAttempts(ledger),
      ...notes.map(plainText).map(toSentence),
    ]),
    ...inPass("note", checkNotes.slice(0, MAX_NOTES_IN_VERDICT)),
    ...inReport("note", checkNotes.slice(MAX_NOTES_IN_VERDICT)),
  ];
}

function rowsShownIf(isInVerdict: boolean): (label: string, values: readonly string[]) => readonly Fact[] {
  return (label, values) => values.map((value) => ({ label, value, isInVerdict }));
}

/** After an install, its own row names the image. */
function describeBaseImage(ledger: Ledger): readonly string[] {
  const { baseImage } = ledger.header.environment;
  if (baseImage === undefined || describeInstall(ledger).length > 0) return [];

  return [`The machines booted from ${baseImage.name}, which is ${baseImage.os}.`];
}

function describeNewCluster(result: DrillResult): readonly string[] {
  const { newClusterMs } = figuresOf(result).conditions;
  if (newClusterMs === undefined) return [];

  return [
    `Creating the new cluster took ${formatProbed(newClusterMs)}, which is not included in the recovery time.`,
    "The old etcd, objects, credentials and machines were not checked.",
  ];
}

function describeInspections(ledger: Ledger, result: DrillResult): readonly string[] {
  const durationMs = inspectionMsSince(0, entriesOf(ledger, "inspection"));
  if (durationMs === 0 || figuresOf(result).conditions.backupAgeMs === undefined) return [];

  return [
    `Drillbook's own work, such as reading the backup, delayed the fault by ${formatProbed(durationMs)}. That time does not count against the RPO.`,
  ];
}

function describeEarlierAttempts({ header: { earlierAttempts } }: Ledger): readonly string[] {
  if (earlierAttempts === undefined) return [];
  return [`This is attempt ${earlierAttempts.length + 1}, after ${earlierAttempts.join(", ")} gave no verdict.`];
}
