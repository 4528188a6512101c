import type { Command } from "commander";
import { exitCodeOf, printable, PROGRAM } from "../../core/index.ts";
import type { HostReport } from "../../runner/doctor.ts";
import { writeText } from "../../terminal/index.ts";
import type { ToolReport } from "../../tools/index.ts";
import type { CommandContext } from "../command.ts";

interface Row {
  readonly sign: "✓" | "✗" | "-" | "!";
  readonly name: string;
  readonly text: string;
}

export function addDoctorCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("doctor")
    .summary("check the prerequisites and suggest fixes")
    .description(
      "Checks the required programs and Linux namespaces, and looks for leftovers of crashed runs. Exits with 0 when drills can run here, else with 3. Changes nothing.",
    )
    .option("--json", "print one JSON object, with every source and version of each program", false)
    .action(async ({ json }: { json: boolean }) => {
      const { examineHost } = await import("../../runner/doctor.ts");
      const report = await examineHost();

      const text = json ? JSON.stringify(report, null, 2) : await formatReport(report);
      await writeText(terminal.stdout, `${text}\n`);
      if (!report.ready) exitWith(exitCodeOf("broken"));
    });
}

async function formatReport(report: HostReport): Promise<string> {
  const { describeLeftover } = await import("../../runner/clean.ts");
  const leftovers = [
    ...report.leftovers.map(describeLeftover),
    ...report.backupCopies.map((path) => `${path}: a copy of a backup. To remove it: ${PROGRAM} clean`),
  ];
  const rows = [
    machinesRow(report),
    dockerRow(report),
    ...report.tools.map(toolRow),
    ...leftovers.map((text): Row => ({ sign: "!", name: "leftover", text })),
  ];

  const width = Math.max(...rows.map(({ name }) => name.length));
  const heading = `${describeReadiness(report)} (Drillbook ${report.drillbook}, Node ${report.node})`;
  const lines = rows.map(({ name, sign, text }) => `  ${sign} ${name.padEnd(width)}  ${text}`);
  return [heading, "", ...lines].map(printable).join("\n");
}

function describeReadiness({ ready, tools }: HostReport): string {
  if (!ready) return "Drills cannot run here.";

  const missingTools = tools.filter(({ state }) => state === "missing").map(({ family }) => family);
  if (missingTools.length === 0) return "Drills can run here.";
  return `Drills can run here, except those that need ${missingTools.join(" or ")}.`;
}

function machinesRow({ machines }: HostReport): Row {
  if (machines.error !== null) return { sign: "✗", name: "machines", text: machines.error };
  return { sign: "✓", name: "machines", text: `one booted in ${machines.bootMs} ms` };
}

function dockerRow({ docker, machines }: HostReport): Row {
  const { engine, error } = docker;
  if (engine !== null) return { sign: "✓", name: "docker", text: engine.version };

  const neededFor = machines.absentCapabilities.map(({ capability }) => capability).join(", ");
  const text = `needed for ${neededFor}. No engine answers (${error?.reason}): ${error?.remedy}`;
  return { sign: "-", name: "docker", text };
}

function toolRow({ family: name, resolved, sources, state }: ToolReport): Row {
  if (state === "obtainable") return { sign: "-", name, text: "installed by the first drill that needs it" };

  const [program] = resolved;
  if (program === undefined) {
    const remedies = sources.flatMap(({ remedy }) => remedy ?? []);
    return { sign: "✗", name, text: `missing: ${remedies.join("; or ")}` };
  }

  const usedSource = sources.find(({ source }) => source === program.source);
  return { sign: "✓", name, text: `${program.version}, ${usedSource?.title}` };
}
