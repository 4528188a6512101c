/** What a report says about the site's installer. */
import { formatProbed, listOf, unique } from "../../core/index.ts";
import { entriesOf, installFailureOf, type EntryOf, type InstallFailure, type Ledger } from "../../ledger/index.ts";
import type { FailureBlock } from "./blocks.ts";
import { withErrorLines } from "./frame.ts";
import { stepOutcome } from "./steps.ts";

const MAX_COMMAND_LINES = 8;

/** Says what has built the machines. Empty if the site has no installer. */
export function describeInstall(ledger: Ledger): readonly string[] {
  const [install] = entriesOf(ledger, "install");
  if (install === undefined) return [];

  const { durationMs, failure, files, image } = install;
  const installers = listOf(unique(files));
  const duration = formatProbed(durationMs);
  const summary =
    failure === undefined
      ? `The machines were built from ${image.name} by ${installers}. That took ${duration}, before the drill.`
      : `The install on ${image.name} ended after ${duration}. Its log is in the report, as evidence/install.log.`;

  return [summary, ...describeOmissions(install)];
}

/** An installer that goes on after these may have left out something that the real servers have. */
function describeOmissions({ blockedDestinations, failure, skippedPlays }: EntryOf<"install">): readonly string[] {
  const locations = unique(skippedPlays.map(({ file, line }) => `${file}:${line}`));
  const sentences: string[] = [];

  if (locations.length > 0) {
    const subject = locations.length === 1 ? "The play" : "The plays";
    sentences.push(`${subject} at ${listOf(locations)} matched no host.`);
  }
  if (blockedDestinations.length > 0 && failure?.step === undefined) {
    const fix = 'If it downloads from there, and that is no server of yours, list it under "downloads" in the site.';
    sentences.push(
      `The installer went on after Drillbook blocked its requests to ${listOf(blockedDestinations)}. ${fix}`,
    );
  }
  return sentences;
}

/** The task or line at which the installer has stopped, and the fix. Empty unless the install has failed. */
export function blocksOfInstall(ledger: Ledger): readonly FailureBlock[] {
  const failure = installFailureOf(ledger);
  if (failure === undefined) return [];

  const { help, step } = failure;
  if (step === undefined && help.length === 0) return [];

  const locations = step === undefined ? [] : [{ file: step.file, line: step.line }];
  return [{ title: undefined, locations, frame: step === undefined ? [] : frameOfStep(step), explanation: [], help }];
}

function frameOfStep(step: NonNullable<InstallFailure["step"]>): readonly string[] {
  const { command, file, id, line, node, outputTail } = step;
  const [firstLine = "", ...laterLines] = (command ?? id).split("\n").slice(0, MAX_COMMAND_LINES);
  const notes = withErrorLines(`^ ${stepOutcome(step).text} on ${node}`, outputTail);

  const indent = " ".repeat(String(line).length);
  return [file, `${line} | ${firstLine}`, ...[...laterLines, ...notes].map((text) => `${indent} | ${text}`)];
}
