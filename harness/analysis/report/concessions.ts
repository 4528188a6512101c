/** What runs have allowed, tolerated or skipped, for the pull request comment, the suite's summary and the RTO statement. */
import { plural, unique } from "../../core/index.ts";
import type { Concession, DrillResult } from "../judge/index.ts";
import { entriesOf, type Ledger } from "../../ledger/index.ts";
import { describeReordered, describeToleratedFailures } from "./departures.ts";
import { capitalize } from "./format.ts";
import { describeSkippedPlays } from "./steps.ts";

/** A text with a figure, such as the number of missed writes, can differ in each of 59 runs. */
const MAX_TEXTS_PER_SUBJECT = 3;

export function concessionsOf(ledger: Ledger, result: DrillResult): Concession[] {
  const allowances = result.findings.flatMap(({ allowed, checkId }): Concession[] =>
    allowed === undefined ? [] : [{ kind: "allowed", subject: checkId, text: allowed }],
  );
  const retries = describeRetries(ledger).map((text): Concession => ({ kind: "tolerated", subject: text, text }));
  const skips = describeSkips(ledger).map((text): Concession => ({ kind: "skipped", subject: text, text }));
  const reordered = describeReordered(ledger).map((text): Concession => ({ kind: "reordered", subject: text, text }));

  return [...allowances, ...describeToleratedFailures(ledger, result), ...retries, ...skips, ...reordered];
}

function describeRetries(ledger: Ledger): readonly string[] {
  const retriedSteps = entriesOf(ledger, "step").filter(({ retries }) => retries !== undefined);
  return unique(retriedSteps.map(({ line }) => `line ${line} failed at first, and was retried`));
}

function describeSkips(ledger: Ledger): readonly string[] {
  const { exceptions = [], skippedSections = [] } = ledger.header.runbook?.plan ?? {};
  const skippedCommands = exceptions.filter(({ how }) => how === "skipped");

  return [
    ...skippedCommands.map(({ answer, line, quote }) => `line ${line}, "${quote}" (${answer})`),
    ...skippedSections.map((heading) => `the section "${heading}"`),
    ...describeSkippedPlays(ledger),
  ];
}

/** Returns a line for each distinct concession, such as `Skipped: the section "Tidy up"`. */
export function summarizeConcessions(concessionsByRun: readonly (readonly Concession[])[]): readonly string[] {
  const runCount = concessionsByRun.length;
  const lines: string[] = [];

  for (const [kind, ofKind] of Map.groupBy(concessionsByRun.flat(), (concession) => concession.kind)) {
    for (const ofSubject of Map.groupBy(ofKind, ({ subject }) => subject).values()) {
      const texts = [...Map.groupBy(ofSubject, ({ text }) => text)];

      for (const [text, { length }] of texts.slice(0, MAX_TEXTS_PER_SUBJECT)) {
        const share = length < runCount ? ` in ${length} of ${runCount} runs` : "";
        lines.push(`${capitalize(kind)}${share}: ${text}`);
      }

      const omitted = texts.slice(MAX_TEXTS_PER_SUBJECT).flatMap(([, concessions]) => concessions);
      if (omitted.length > 0) {
        lines.push(
          `${capitalize(kind)} in ${plural(omitted.length, "more run")}: as above, with different details. See their reports.`,
        );
      }
    }
  }

  return lines;
}
