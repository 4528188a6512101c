/** `doctor` checks the prerequisites and suggests fixes; it boots one machine. `install` fetches programs. */
import { DrillError, exitCodeOf, messageOf, PROGRAM } from "../core/index.ts";
import { capabilitiesNotInNamespaces, leftovers, bootTestMachine } from "../machine/index.ts";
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
  const lines = [
    `drillbook ${drillbook}, Node ${node}`,
    ...tools.flatMap(toolLines),
    "",
    ...dockerLines(docker),
    "",
    `machines without Docker: ${machines.error ?? `ready, one booted in ${machines.bootMs} ms`}`,
    ...machines.absentCapabilities.map(({ capability, reason }) => `  cannot: ${capability} (${reason})`),
    "",
    leftoverRuns.length === 0 ? "leftovers: none" : "leftovers:",
    ...leftoverRuns.map((leftover) => `  ${describeLeftover(leftover)}`),
    "",
    readinessLine(ready, tools),
  ];
  const jsonReport = { drillbook, node, ready, tools, docker, machines, leftovers: leftoverRuns };
  await writeText(terminal.stdout, `${json ? JSON.stringify(jsonReport, null, 2) : lines.map(printable).join("\n")}\n`);
  return ready ? 0 : exitCodeOf("broken");
}

/** Installs the programs into the cache and prints their versions. @throws the errors of `resolvePrograms`. */
export async function install(names: readonly string[], { environment, stdout }: Terminal): Promise<number> {
  using interrupts = watchInterrupts();
  await using progress = openProgress(stdout, { mode: canRedrawLines(stdout, environment) ? "live" : "lines" });
  const options = { progress: progress.note, status: progress.status, signal: interrupts.graceful };
  for (const { name, path, version } of await resolvePrograms(names, options))
    progress.note(`${name} ${version}: ${path}`);
  return 0;
}

/** Builds the missing images. @throws DrillError `skipped` without a Docker engine; `environment` if a build fails. */
export async function images({ kind }: { readonly kind: boolean }, { stdout }: Terminal): Promise<number> {
  using interrupts = watchInterrupts();
  const engine = await findEngine();
  if (!("version" in engine))
    throw new DrillError(
      "skipped",
      "images",
      `No Docker engine answers: ${engine.reason}. To have one: ${engine.remedy}.`,
    );
  await makeImages(engine, { kind, signal: interrupts.graceful, progress: (line) => void stdout.write(`${line}\n`) });
  stdout.write("The images are there.\n");
  return 0;
}

function readinessLine(ready: boolean, tools: readonly ToolReport[]): string {
  if (!ready) return "Drills cannot run here: see what is missing above.";
  const missingTools = tools.filter(({ state }) => state === "missing").map(({ family }) => family);
  return missingTools.length === 0
    ? "Drills can run here."
    : `Drills can run here, except those of ${missingTools.join(" and ")}: see what is missing above.`;
}

function toolLines(tool: ToolReport): readonly string[] {
  const stateLabels = {
    ready: "ready",
    obtainable: "will be installed by the next run that needs it",
    missing: "MISSING",
  };
  const usedSource = tool.sources.find(({ source, state }) =>
    tool.state === "ready" ? source === tool.resolved[0]?.source : state !== "absent",
  );
  return [
    "",
    `${tool.family} (${tool.programs.join(", ")}): ${stateLabels[tool.state]}`,
    ...tool.sources.flatMap((toolSource, index) => [
      `  ${index + 1}. ${toolSource.title}: ${toolSource.state}${toolSource === usedSource ? ", used" : ""}`,
      `     ${toolSource.detail}`,
      ...(toolSource.remedy === null ? [] : [`     to install it: ${toolSource.remedy}`]),
      `     why this priority: ${toolSource.reason}`,
    ]),
    ...versionLines(tool),
  ];
}

function versionLines(tool: ToolReport): readonly string[] {
  if (tool.versions.length === 0) return [];
  return [
    `  versions for --with: ${tool.versions.map(({ version, built }) => `${version}${built ? "" : " (installed when asked for)"}`).join(", ")}${tool.buildsUnpinned ? "; any other published one is installed when asked for" : ""}`,
  ];
}

function dockerLines({ client, engine, error, base }: DockerReport): readonly string[] {
  const labelByOrigin = {
    named: "named by DOCKER_HOST",
    default: "the client's own",
    private: "private, of npm run docker-engine",
  };
  return [
    `docker: ${engine === null ? "no engine answers" : `engine ${engine.version} (${labelByOrigin[engine.origin]})`}`,
    `  client: ${client ?? "none"}${engine === null ? "" : ` ${engine.clientVersion}`}`,
    ...(error === null ? [] : [`  reason: ${error.reason}`, `  to get one: ${error.remedy}`]),
    `  base image ${base.reference}: ${base.id ?? `pulled by the first run that needs it; where no registry answers, \`${PROGRAM} images\` builds it`}`,
  ];
}
