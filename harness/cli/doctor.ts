/** `doctor`: checks the prerequisites and suggests fixes. Boots one machine and removes it again. */
import { exitCodeOf, messageOf } from "../core/index.ts";
import { absentInNamespaces, leftovers, tryMachine, type AbsentCapability, type Leftover } from "../substrate/index.ts";
import { inspectDocker, inspectTools, type DockerReport, type ToolReport } from "../tools/index.ts";
import { leftoverLine } from "./clean.ts";
import { drillbookVersion } from "./version.ts";
import { printable, writeText, type Terminal } from "./terminal.ts";

/** The `--json` output. */
interface Diagnosis {
  readonly drillbook: string;
  readonly node: string;
  /** Whether drills can run here. */
  readonly ready: boolean;
  readonly tools: readonly ToolReport[];
  readonly docker: DockerReport;
  /** Namespace machines: boot time in milliseconds or the boot error, and missing capabilities. */
  readonly machines: {
    readonly bootMs: number | null;
    readonly trouble: string | null;
    readonly absentCapabilities: readonly AbsentCapability[];
  };
  readonly leftovers: readonly Leftover[];
}

/** Prints the checks. Returns 0 if drills can run (even if programs must be built first), else 3. */
export async function doctor(options: { readonly json: boolean }, terminal: Terminal): Promise<number> {
  const [tools, docker, booted, found] = await Promise.all([
    inspectTools(),
    inspectDocker(),
    tryMachine().then(
      (bootMs) => ({ bootMs, trouble: null }),
      (error: unknown) => ({ bootMs: null, trouble: messageOf(error) }),
    ),
    leftovers(),
  ]);
  const diagnosis: Diagnosis = {
    drillbook: drillbookVersion(),
    node: process.versions.node,
    ready: tools.every((tool) => tool.isOptional || tool.state !== "missing"),
    tools,
    docker,
    machines: { ...booted, absentCapabilities: absentInNamespaces() },
    leftovers: found,
  };
  await writeText(
    terminal.stdout,
    options.json ? `${JSON.stringify(diagnosis, null, 2)}\n` : `${lines(diagnosis).map(printable).join("\n")}\n`,
  );
  return diagnosis.ready ? 0 : exitCodeOf("broken");
}

function lines(diagnosis: Diagnosis): readonly string[] {
  const { drillbook, node, tools, docker, machines, ready } = diagnosis;
  return [
    `drillbook ${drillbook}, Node ${node}`,
    ...tools.flatMap(toolLines),
    "",
    ...dockerLines(docker),
    "",
    `machines without Docker: ${machines.trouble ?? `ready, one booted in ${machines.bootMs} ms`}`,
    ...machines.absentCapabilities.map(({ capability, reason }) => `  cannot: ${capability} (${reason})`),
    "",
    ...leftoverLines(diagnosis.leftovers),
    "",
    lastLine(ready, tools),
  ];
}

function lastLine(ready: boolean, tools: readonly ToolReport[]): string {
  if (!ready) return "Drills cannot run here: see what is missing above.";
  const missing = tools.filter(({ state }) => state === "missing").map(({ family }) => family);
  return missing.length === 0
    ? "Drills can run here."
    : `Drills can run here, but for those of ${missing.join(" and ")}: see what is missing above.`;
}

function toolLines(tool: ToolReport): readonly string[] {
  const words = { ready: "ready", obtainable: "will be made by the next run that needs it", missing: "MISSING" };
  const taken = tool.places.find((place) => place.state !== "absent");
  return [
    "",
    `${tool.family} (${tool.programs.join(", ")}): ${words[tool.state]}`,
    ...tool.places.flatMap((place, index) => [
      `  ${index + 1}. ${place.title}: ${place.state}${place === taken ? ", taken" : ""}`,
      `     ${place.detail}`,
      ...(place.remedy === null ? [] : [`     to have it: ${place.remedy}`]),
      `     why here in the order: ${place.because}`,
    ]),
    ...versionLines(tool),
  ];
}

function versionLines(tool: ToolReport): readonly string[] {
  if (tool.versions.length === 0) return [];
  return [
    `  versions for --with: ${tool.versions.map(({ version, built }) => `${version}${built ? "" : " (built when asked for)"}`).join(", ")}${tool.buildsUnpinned ? "; any other published one is built when asked for" : ""}`,
  ];
}

function dockerLines({ client, engine, trouble, base }: DockerReport): readonly string[] {
  const whose = {
    named: "named by DOCKER_HOST",
    default: "the client's own",
    private: "private, of npm run docker-engine",
  };
  return [
    `docker: ${engine === null ? "no engine answers" : `engine ${engine.version} (${whose[engine.whose]})`}`,
    `  client: ${client ?? "none"}${engine === null ? "" : ` ${engine.clientVersion}`}`,
    ...(trouble === null ? [] : [`  reason: ${trouble.reason}`, `  to have one: ${trouble.remedy}`]),
    `  base image ${base.reference}: ${base.id ?? "pulled by the first run that needs it; where no registry answers, `npm run docker-engine -- images` makes it"}`,
  ];
}

function leftoverLines(found: readonly Leftover[]): readonly string[] {
  if (found.length === 0) return ["leftovers: none"];
  return ["leftovers:", ...found.map((leftover) => `  ${leftoverLine(leftover)}`)];
}
