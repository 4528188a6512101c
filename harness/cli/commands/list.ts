import type { Command } from "commander";
import { exitCodeOf, printable, printableLines, PROGRAM } from "../../core/index.ts";
import type { ListedDrill, Listing } from "../../runner/results/list-drills.ts";
import { truncate, writeText } from "../../runner/terminal/index.ts";
import type { CommandContext } from "../command.ts";

/** The width of the list where the output is no terminal. */
const DEFAULT_COLUMNS = 120;

const HINT_BY_OMISSION = {
  cases: "To list every variant of these drills",
  "built-in": "To include the built-in drills",
} as const;

export function addListCommand(program: Command, { exitWith, overrides, terminal }: CommandContext): void {
  program
    .command("list")
    .summary("list your drills")
    .description("Lists your drills with their last outcome and title. If you have none, lists the built-in ones.")
    .argument(
      "[drill...]",
      "drill names, patterns, or words to search for, such as quota; use '*' to list all drills, including built-in ones and variants",
    )
    .option("--out <dir>", "directory that contains earlier runs", "reports")
    .option("--json", "print full details as a JSON array; lists every drill unless you pass names", false)
    .action(async (selectors: string[], { json, out }: { out: string; json: boolean }) => {
      const { listDrills } = await import("../../runner/results/list-drills.ts");
      const { cwd, stdout } = terminal;
      const listing = await listDrills(selectors, { ...overrides, cwd, out, all: json });

      const text = json
        ? JSON.stringify(listing.drills, null, 2)
        : formatListing(listing, stdout.columns || DEFAULT_COLUMNS);
      await writeText(stdout, `${text}\n`);
      if (listing.drills.some(({ loadError }) => loadError !== null)) exitWith(exitCodeOf("broken"));
    });
}

function formatListing({ drills, omitted, starters }: Listing, columns: number): string {
  const tables = starters === undefined ? [formatTable("DRILL", drills)] : formatOverview(drills, starters);
  const fittedTables = tables.map((lines) => lines.map((line) => truncate(line, columns)).join("\n"));
  const loadErrors = drills.flatMap(({ loadError }) => loadError ?? []);

  const paragraphs = [...fittedTables, ...loadErrors.map(printableLines)];
  if (omitted !== undefined) paragraphs.push(`${HINT_BY_OMISSION[omitted]}: ${PROGRAM} list '*'`);
  return paragraphs.join("\n\n");
}

/** Returns a table of the drills to start with, and then one for each platform, beginning with the largest. */
function formatOverview(drills: readonly ListedDrill[], starters: readonly ListedDrill[]): (readonly string[])[] {
  const drillsByPlatform = Map.groupBy(drills, ({ system }) => system ?? "unknown");
  const platformTables = [...drillsByPlatform]
    .toSorted(([, first], [, second]) => second.length - first.length)
    .map(([platform, group]) => formatTable(`PLATFORM ${platform}`, group));

  return [formatTable("START WITH", starters), ...platformTables];
}

function formatTable(heading: string, drills: readonly ListedDrill[]): readonly string[] {
  const rows = drills.map((drill) => ({
    name: printable(drill.drillId),
    lastRun: printable(lastOutcomeText(drill)),
    title: printable(drill.title ?? "BROKEN: see below"),
  }));
  rows.unshift({ name: heading, lastRun: "LAST RUN", title: "TITLE" });

  const hasRuns = drills.some(({ lastOutcome }) => lastOutcome !== null);
  const nameWidth = Math.max(...rows.map(({ name }) => name.length));
  const lastRunWidth = Math.max(...rows.map(({ lastRun }) => lastRun.length));

  return rows.map(({ lastRun, name, title }) => {
    const lastRunCell = hasRuns ? `${lastRun.padEnd(lastRunWidth)}  ` : "";
    return `${name.padEnd(nameWidth)}  ${lastRunCell}${title}`.trimEnd();
  });
}

function lastOutcomeText({ lastOutcome, lastCorrectedOutcome }: ListedDrill): string {
  if (lastOutcome === null) return "";
  if (lastCorrectedOutcome === null || lastCorrectedOutcome === "passed") return lastOutcome;
  return `corrected runbook ${lastCorrectedOutcome}`;
}
