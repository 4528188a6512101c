/** `doctor` checks the prerequisites and suggests fixes; it boots one machine. `install` fetches programs and images. */
import { DrillError, exitCodeOf, messageOf, PROGRAM } from "../core/index.ts";
import { abandonedCopies, capabilitiesNotInNamespaces, leftovers, bootTestMachine } from "../machine/index.ts";
import {
  findEngine,
  inspectDocker,
  makeImages,
  inspectTools,
  resolvePrograms,
  type DockerReport,
  type ToolReport,
} from "../tools/index.ts";
import { describeLeftover } from "./clean.ts";
import { watchInterrupts } from "./interrupts.ts";
import { openProgress } from "./progress.ts";
import { canRedrawLines, drillbookVersion, printable, writeText, type Terminal } from "./terminal.ts";

/** Prints the checks. Returns 0 if drills can run (even if programs must be built first), else 3. */
export async function doctor({ json }: { readonly json: boolean }, terminal: Terminal): Promise<number> {
  const bootAttempt = bootTestMachine().then(
    (bootMs) => ({ bootMs, error: null }),
    (error: unknown) => ({ bootMs: null, error: messageOf(error) }),
  );
  const [tools, docker, bootResult, leftoverRuns] = await Promise.all([
    inspectTools(),
    inspectDocker(),
    bootAttempt,
    leftovers(),
  ]);
  const [drillbook, node] = [drillbookVersion(), process.versions.node];
  const ready = bootResult.error === null && tools.every((tool) => tool.isOptional || tool.state !== "missing");
  const machines = { ...bootResult, absentCapabilities: capabilitiesNotInNamespaces() };
  const backupCopies = abandonedCopies();
  const rows: readonly Row[] = [
    machines.error === null
      ? ["✓", "machines", `one booted in ${machines.bootMs} ms`]
      : ["✗", "machines", machines.error],
    dockerRow(docker, machines.absentCapabilities.map(({ capability }) => capability).join(", ")),
    ...tools.map(toolRow),
    ...leftoverRuns.map((leftover): Row => ["!", "leftover", describeLeftover(leftover)]),
    ...backupCopies.map((path): Row => [
      "!",
      "leftover",
      `${path}: a copy of a backup. To remove it: ${PROGRAM} clean`,
    ]),
  ];
  const width = Math.max(...rows.map(([, name]) => name.length));
  const lines = [
    `${readinessLine(ready, tools)} (Drillbook ${drillbook}, Node ${node})`,
    "",
    ...rows.map(([sign, name, text]) => `  ${sign} ${name.padEnd(width)}  ${text}`),
  ];
  const jsonReport = { drillbook, node, ready, tools, docker, machines, leftovers: leftoverRuns, backupCopies };
  await writeText(terminal.stdout, `${json ? JSON.stringify(jsonReport, null, 2) : lines.map(printable).join("\n")}\n`);
  return ready ? 0 : exitCodeOf("broken");
}

/** What `install` takes besides programs. `kind-images` includes `images`. */
const IMAGE_SETS = new Set(["images", "kind-images"]);

/**
 * Installs the programs into the cache and prints their versions. Then builds the images that are missing.
 * @throws the errors of `resolvePrograms`; for images, DrillError `skipped` without Docker, `environment` if a build fails.
 */
export async function install(names: readonly string[], { environment, stdout }: Terminal): Promise<number> {
  using interrupts = watchInterrupts();
  await using progress = openProgress(stdout, { mode: canRedrawLines(stdout, environment) ? "live" : "lines" });
  const options = { progress: progress.note, status: progress.status, signal: interrupts.graceful };

  const programNames = names.filter((name) => !IMAGE_SETS.has(name));
  for (const { name, path, version } of await resolvePrograms(programNames, options)) {
    progress.note(`${name} ${version}: ${path}`);
  }

  if (names.some((name) => IMAGE_SETS.has(name))) {
    const engine = await findEngine();
    if (!("version" in engine)) {
      const message = `No Docker engine answers: ${engine.reason}. To have one: ${engine.remedy}.`;
      throw new DrillError("skipped", "images", message);
    }

    await makeImages(engine, { ...options, kind: names.includes("kind-images") });
    progress.note("The images are there.");
  }

  return 0;
}

function readinessLine(ready: boolean, tools: readonly ToolReport[]): string {
  if (!ready) return "Drills cannot run here.";
  const missingTools = tools.filter(({ state }) => state === "missing").map(({ family }) => family);
  return `Drills can run here${missingTools.length === 0 ? "" : `, except those that need ${missingTools.join(" or ")}`}.`;
}

type Row = readonly [sign: string, name: string, text: string];

function toolRow({ family, resolved: [program], sources, state }: ToolReport): Row {
  if (state === "obtainable") return ["-", family, "installed by the first drill that needs it"];
  if (program === undefined)
    return ["✗", family, `missing: ${sources.flatMap(({ remedy }) => remedy ?? []).join("; or ")}`];
  return ["✓", family, `${program.version}, ${sources.find(({ source }) => source === program.source)?.title}`];
}

function dockerRow({ engine, error }: DockerReport, neededFor: string): Row {
  if (engine !== null) return ["✓", "docker", engine.version];
  return ["-", "docker", `needed for ${neededFor}. No engine answers (${error?.reason}): ${error?.remedy}`];
}
