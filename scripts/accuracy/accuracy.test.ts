/** Judges the stored ledgers of the campaign again. The page freezes each score, so review its diff. */
import { expect, test } from "vitest";
import { KNOWN_DEFECTS } from "../../fixtures/accuracy/faulty.ts";
import { INCIDENTS } from "../../fixtures/accuracy/incidents.ts";
import { RUNBOOKS } from "../../fixtures/accuracy/runbooks.ts";
import {
  decisiveLineWithoutCatalogue,
  isMisleading,
  judgeRecording,
  type Score,
} from "../../fixtures/accuracy/score.ts";
import { decisionsOf, withoutCommands } from "../../fixtures/verdicts/without-commands.ts";
import { accuracyPage, PAGE_FILE } from "./page.ts";

const FIRST_CAMPAIGN = new Set(Object.keys({ ...KNOWN_DEFECTS, ...INCIDENTS }));
/** Of those 40 mistakes. docs/explanation/failures.md has this figure. */
const RIGHT_WITHOUT_CATALOGUE = 29;

test("gives each ledger its right outcome and published score, also blanked", { timeout: 180_000 }, async () => {
  const scores = new Map<string, Score>();
  let rightWithoutCatalogue = 0;

  for (const runbook of RUNBOOKS) {
    const run = await judgeRecording(runbook);
    if (run === undefined) continue;

    scores.set(runbook.name, run.score);
    expect.soft(run.ledger.header.runbook?.text, `${runbook.name} has changed: record it again`).toBe(runbook.text);
    expect.soft(decisionsOf(withoutCommands(run.ledger)), `${runbook.name} blanked`).toEqual(decisionsOf(run.ledger));
    expect.soft(isMisleading(run.score), `${runbook.name} misleads\n${run.verdict}`).toBe(false);
    if (runbook.defect === undefined || !FIRST_CAMPAIGN.has(runbook.name)) continue;

    const line = decisiveLineWithoutCatalogue(run.ledger);
    expect.soft([runbook.defect.line, undefined], `${runbook.name} without the catalogue`).toContain(line);
    expect.soft(run.score.explanation?.line, `${runbook.name}\n${run.verdict}`).toBe("right");
    if (line === runbook.defect.line) rightWithoutCatalogue += 1;
  }

  expect(rightWithoutCatalogue).toBe(RIGHT_WITHOUT_CATALOGUE);

  await expect(accuracyPage(scores)).toMatchFileSnapshot(PAGE_FILE);
});
