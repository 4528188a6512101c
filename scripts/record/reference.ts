/** Renders the reference of commands, plans, checks and built-in drills. */
import { listScenariosIn } from "../../harness/runner/catalogue.ts";
import { defineCommands } from "../../harness/cli/command-line.ts";
import { loadScenario } from "../../harness/runner/load-scenario.ts";
import type { Terminal } from "../../harness/cli/terminal.ts";
import { drillName } from "../../harness/drill/index.ts";
import { CHECKS } from "../../harness/judge/index.ts";
import { planJsonSchema } from "../../harness/runbook/plan-file.ts";
import { anchorOf } from "./links.ts";

export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map((c) => c.replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(header), `|${"---|".repeat(header.length)}`, ...rows.map(line)].join("\n");
}

export function commandsPage(): string[] {
  const program = defineCommands({} as Terminal, {}, () => {});
  const sections = [program, ...program.commands].map((command) => {
    let help = "";
    const writeOut = (text: string): void => {
      help += text;
    };
    command.configureOutput({ writeOut, getOutHelpWidth: () => 110, getOutHasColors: () => false }).outputHelp();
    return `## ${command.name()}\n\n\`\`\`text\n${help}\`\`\``;
  });

  return ["# Commands", "In your project, start each command with `npx --no-install`.", ...sections];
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

  return table(["field", "value", "meaning"], rows);
}

export function planPage(): string[] {
  const plan: Schema = planJsonSchema();
  return [
    "# The plan",
    "`NAME.plan.yaml` says how to follow `NAME.md`. See [the guide](../how-to/drill-a-runbook.md) and [the schema](plan.schema.json).",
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
    "Each check is a pure function of the ledger, and has a [planted bug](planted-bugs.md#mutants) that fails it. Without its data a check is inconclusive.",
    table(["check", "a pass proves", "because"], rows),
  ];
}

export async function drillsPage(): Promise<string[]> {
  const sections = listScenariosIn().map(async (scenario) => {
    const lines = (await loadScenario(scenario)).map(({ expected, ...drill }) => {
      const line = `- \`${drillName(drill)}\`: ${drill.title}.`;
      if (expected.kind === "passed") return line;
      return `${line} **Fails as written** ([why](../explanation/findings.md#${anchorOf(expected.docsHeading)})).`;
    });

    return `## ${scenario.id}\n\n${lines.join("\n")}`;
  });

  return [
    "# Built-in drills",
    "Run one in a clone with `npm run drill -- run NAME`. [Last runs](../last-runs.md) says when each came out as expected.",
    ...(await Promise.all(sections)),
  ];
}
