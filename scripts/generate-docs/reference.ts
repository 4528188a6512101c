/** Renders the reference of commands, plans, checks and built-in drills. */
import { execaNode } from "execa";
import { listScenariosIn } from "../../harness/runner/load/catalogue.ts";
import { loadScenario } from "../../harness/runner/load/load-scenario.ts";
import { drillName } from "../../harness/drill/phases/index.ts";
import { CHECKS } from "../../harness/analysis/judge/index.ts";
import { planJsonSchema } from "../../harness/runbook/plan/plan-file.ts";
import { linkToFinding } from "./findings.ts";

const DRILLBOOK = new URL("../../harness/cli/drillbook.js", import.meta.url);

export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map((c) => c.replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(header), `|${"---|".repeat(header.length)}`, ...rows.map(line)].join("\n");
}

async function helpOf(...command: readonly string[]): Promise<string> {
  const { stdout } = await execaNode(DRILLBOOK, [...command, "--help"], {
    nodeOptions: [],
    env: { COLUMNS: "110", NO_COLOR: "1" },
  });
  return stdout;
}

/** An option in `--help`, with all lines of its description. */
const OPTION = /^ {2}--.*(?:\n {3,}.*)*\n?/gm;
/** The heading of a group of options that has none left. */
const EMPTY_GROUP = /^\S.*:\n(?:\n|$)/gm;
/** Fewer options are easier to read in place than behind a link. */
const MIN_SHARED_OPTIONS = 4;

function helpSection(name: string, help: string): string {
  return `## ${name}\n\n\`\`\`text\n${help}\n\`\`\``;
}

/** Shows a command's help, with a link in place of the options and exit codes that it shares with `run`. */
function commandSection(name: string, help: string, runHelp: string): string {
  const unwrap = (option: string): string => option.trim().replaceAll(/\s+/g, " ");
  const runOptions = new Set(runHelp.match(OPTION)?.map(unwrap));
  const sharedOptions = help.match(OPTION)?.filter((option) => runOptions.has(unwrap(option))) ?? [];

  let ownHelp = help;
  const links: string[] = [];

  if (sharedOptions.length >= MIN_SHARED_OPTIONS) {
    const flags = sharedOptions.map((option) => `\`${unwrap(option).split(" ")[0]}\``);
    ownHelp = ownHelp.replaceAll(OPTION, (option) => (sharedOptions.includes(option) ? "" : option));
    ownHelp = ownHelp.replaceAll(EMPTY_GROUP, "").trimEnd();
    links.push(`It also takes these options of [\`run\`](#run): ${flags.join(", ")}.`);
  }

  const exitCodes = runHelp.split("\n\n").find((paragraph) => paragraph.startsWith("Exit codes:"));
  if (exitCodes !== undefined && help.includes(exitCodes)) {
    ownHelp = ownHelp.replace(`\n\n${exitCodes}`, "");
    links.push("For the exit codes, see [`run`](#run).");
  }

  return [helpSection(name, ownHelp), ...links].join("\n\n");
}

export async function commandsPage(): Promise<string[]> {
  const overview = await helpOf();
  const commandList = overview.split("\n\n").find((paragraph) => paragraph.startsWith("Commands:"));
  const names = commandList?.match(/(?<=^ {2})[a-z]+/gm) ?? [];

  const runHelp = await helpOf("run");
  const sections = [commandSection("drillbook", overview, runHelp)];
  for (const name of names) {
    if (name === "run") sections.push(helpSection(name, runHelp));
    else if (name !== "help") sections.push(commandSection(name, await helpOf(name), runHelp));
  }

  return [
    "# Commands",
    "This page shows the `--help` output of every command. In your project, run a command with `npx --no-install`, for example `npx --no-install drillbook doctor`.",
    ...sections,
  ];
}

interface Schema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly const?: string;
  readonly description?: string;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

function fieldTable({ properties = {} }: Schema = {}): string {
  const rows = Object.entries(properties).map(([name, field]) => {
    const values = field.const === undefined ? field.enum : [field.const];
    const type = values?.map((value) => `\`${value}\``).join(", ") ?? field.type ?? "";
    return [`\`${name}\``, type, field.description ?? ""];
  });

  return table(["Field", "Type", "Description"], rows);
}

export function planPage(): string[] {
  const plan: Schema = planJsonSchema();
  return [
    "# The plan",
    "A plan tells Drillbook where and how to run each code block of a Markdown runbook. For example, the plan for `restore.md` is `restore.plan.yaml`. This page lists its fields. See [Markdown runbooks](markdown-runbooks.md) for a complete example, or use the [JSON Schema](plan.schema.json) in your editor.",
    fieldTable(plan),
    "## Entries of `before` and `steps`",
    fieldTable(plan.properties?.["steps"]?.items),
    "## Promises",
    fieldTable(plan.properties?.["promises"]),
  ];
}

export function checksPage(): string[] {
  const rows = Object.entries(CHECKS).map(([id, { reason, proves, source }]) => [
    `\`${id}\``,
    proves,
    `${reason} ([source](${source.replace(/^docs\//, "../")}))`,
  ]);

  return [
    "# Checks",
    "After a drill, Drillbook applies these checks to the ledger, its record of the run. You can find each check's result under its ID in the HTML report and in `result.json`. A check is inconclusive if the data that it needs is missing. The [glossary](glossary.md) explains terms such as hold period and recovery point.",
    table(["Check", "What a pass means", "Why it matters"], rows),
  ];
}

export async function drillsPage(): Promise<string[]> {
  const sections = listScenariosIn().map(async (scenario) => {
    const lines = (await loadScenario(scenario)).map(({ expected, ...drill }) => {
      const line = `- \`${drillName(drill)}\`: ${drill.title}.`;
      if (expected.kind === "passed") return line;
      return `${line} **Fails as written** ([why](../explanation/${linkToFinding(expected.docsHeading)})).`;
    });

    return `## ${scenario.id}\n\n${lines.join("\n")}`;
  });

  return [
    "# Built-in drills",
    "To run one of these drills, use `npm run drill -- run NAME` in a clone of the repository. The [nightly results](../../scripts/nightly/last-runs.json) show when each drill last ran, and its outcome.",
    ...(await Promise.all(sections)),
  ];
}
