import type { Command } from "commander";
import { exitCodeOf, listOf, printable, PROGRAM, unique } from "../../core/index.ts";
import { writeText } from "../../runner/terminal/index.ts";
import type { ToolReport } from "../../sandbox/programs/index.ts";
import type { CommandContext } from "../command.ts";
import type { HostReport, PlatformReport } from "../examine-host.ts";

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
      "Checks which platforms this host can drill, either directly or in Drillbook's Docker image, and lists anything that crashed runs left behind. It doesn't change your system. Exits with code 0 if etcd drills can run here, and 3 otherwise.",
    )
    .option(
      "--json",
      "print the results as JSON, including each program's versions and where Drillbook can get them",
      false,
    )
    .action(async ({ json }: { json: boolean }) => {
      const { examineHost } = await import("../examine-host.ts");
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
    ...report.backupCopies.map(
      (path) => `${path}: a copy of a backup or of test machines. To remove it: ${PROGRAM} clean`,
    ),
  ];
  const leftoverRows = leftovers.map((text): Row => ({ sign: "!", name: "leftover", text }));
  // The image has programs of its own.
  const usesHostPrograms = report.platforms.some(({ runs }) => runs === "directly");

  const heading = `${describeReadiness(report)} (Drillbook ${report.drillbook}, Node ${report.node})`;
  const paragraphs = [
    [heading, ...describeRemedy(report)],
    describeOwnership(report),
    describeBaseImageNeeds(report),
    formatRows("Platforms", mergeEqualRows(report.platforms.map(platformRow))),
    formatRows("Programs", usesHostPrograms ? report.tools.map(toolRow) : []),
    formatRows("Crashed runs", leftoverRows),
  ];

  const texts = paragraphs.filter((lines) => lines.length > 0).map((lines) => lines.map(printable).join("\n"));
  return texts.join("\n\n");
}

function mergeEqualRows(rows: readonly Row[]): readonly Row[] {
  const rowByText = new Map<string, Row>();

  for (const row of rows) {
    const earlier = rowByText.get(row.text);
    rowByText.set(row.text, earlier === undefined ? row : { ...row, name: `${earlier.name}, ${row.name}` });
  }
  return [...rowByText.values()];
}

function formatRows(title: string, rows: readonly Row[]): readonly string[] {
  if (rows.length === 0) return [];

  const width = Math.max(...rows.map(({ name }) => name.length));
  return [title, ...rows.map(({ name, sign, text }) => `  ${sign} ${name.padEnd(width)}  ${text}`)];
}

function describeReadiness({ platforms, ready, tools }: HostReport): string {
  if (!ready) return "Drills cannot run here yet.";

  const readyNames = platforms.filter(({ runs }) => runs !== "not").map(({ name }) => name);
  if (readyNames.length < platforms.length) return `This host is ready only for drills on ${listOf(readyNames)}.`;

  const usesImage = platforms.some(({ runs }) => runs === "in the image");
  const missingTools = tools.filter(({ state }) => state === "missing").map(({ title }) => title);
  if (usesImage || missingTools.length === 0) return "Drills can run here.";
  return `Drills can run here, but those that need ${missingTools.join(" or ")} require Drillbook's Docker image.`;
}

function describeRemedy({ machines: { cgroupRemedy }, platforms }: HostReport): readonly string[] {
  const steps = unique(platforms.flatMap(({ remedy }) => remedy)).join("; then ");
  if (cgroupRemedy === undefined) return steps === "" ? [] : [`Remedy: ${steps}.`];

  const lines = [`To run drills without Docker, get a delegated cgroup: ${cgroupRemedy}.`];
  if (steps !== "") lines.push(`Otherwise, and for drills that need Docker: ${steps}.`);
  return lines;
}

function describeOwnership({ machines: { oneUserReason } }: HostReport): readonly string[] {
  if (oneUserReason === undefined) return [];
  return [
    `Without subordinate IDs, drills that run directly don't check file ownership, so a restore is inconclusive: ${oneUserReason}.`,
  ];
}

function describeBaseImageNeeds({ docker, machines: { oneUserReason } }: HostReport): readonly string[] {
  const steps: string[] = [];
  if (docker.error !== null) steps.push(docker.error.remedy);
  if (oneUserReason !== undefined) steps.push("enable subordinate IDs as above, or use --image");
  if (steps.length === 0) return [];

  return [`A site with baseImage needs Docker, and root or subordinate IDs. To drill one, ${steps.join("; then ")}.`];
}

function platformRow({ name, unmetPrerequisites, runs }: PlatformReport): Row {
  const reason = unmetPrerequisites.join("; ");
  if (runs === "not") return { sign: "✗", name, text: reason };
  return { sign: "✓", name, text: reason === "" ? `drills run ${runs}` : `drills run ${runs}, since ${reason}` };
}

function toolRow({ title: name, resolved, sources, state }: ToolReport): Row {
  if (state === "obtainable") return { sign: "-", name, text: "installed by the first drill that needs it" };

  const [program] = resolved;
  if (program === undefined) {
    return { sign: "✗", name, text: `missing: ${sources.map(({ detail }) => detail).join("; ")}` };
  }

  const usedSource = sources.find(({ source }) => source === program.source);
  return { sign: "✓", name, text: `${program.version}, ${usedSource?.title}` };
}
