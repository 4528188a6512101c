/** Finds out which platforms this computer can drill, and how. */
import { hasFeature, requiredCapabilities, requiredPrograms, type Platform } from "../sandbox/cluster/index.ts";
import { drillbookVersion, messageOf } from "../core/index.ts";
import { chooseExecutionMode } from "../runner/in-container/execution-mode.ts";
import { hasConsent, imageMode, RISK } from "../runner/in-container/consent.ts";
import { findImageEngine } from "../runner/in-container/engine.ts";
import { dqlite, etcd, kind, microk8s, rke } from "../index.ts";
import {
  abandonedCopies,
  bootTestMachine,
  inotifyProblem,
  leftovers,
  NoCgroupError,
  SYSTEM_PROGRAMS,
  trafficControlProblem,
  whyOneUser,
  type KernelProblem,
  type Leftover,
} from "../sandbox/machine/index.ts";
import { inspectDocker, inspectTools, type DockerReport, type ToolReport } from "../sandbox/programs/index.ts";

/** The output of `doctor --json`. */
export interface HostReport {
  readonly drillbook: string;
  readonly node: string;
  /** Whether drills on etcd can run, even if programs must be fetched first. */
  readonly ready: boolean;
  readonly platforms: readonly PlatformReport[];
  readonly tools: readonly ToolReport[];
  readonly docker: DockerReport;
  readonly machines: BootAttempt;
  readonly leftovers: readonly Leftover[];
  readonly backupCopies: readonly string[];
}

export interface PlatformReport {
  readonly name: string;
  readonly runs: "directly" | "in the image" | "not";
  /** Why it does not run directly. */
  readonly unmetPrerequisites: readonly string[];
  /** What makes it run. All of these steps are needed. */
  readonly remedy: readonly string[];
}

interface BootAttempt {
  readonly bootMs: number | null;
  readonly error: string | null;
  /** How to get a delegated cgroup, if that is why no machine booted. */
  readonly cgroupRemedy?: string;
  /** Why drills outside the image cannot check file ownership, with the fix. */
  readonly oneUserReason?: string | undefined;
}

/** The other built-in platforms run on kind. */
const PLATFORMS = { etcd, dqlite, microk8s, rke, kind };

/** Boots one machine. It downloads nothing, and starts no container. */
export async function examineHost(): Promise<HostReport> {
  const [machines, tools, docker, leftoverRuns] = await Promise.all([
    tryBoot(),
    inspectTools(),
    inspectDocker(),
    leftovers(),
  ]);
  const platforms = await Promise.all(
    Object.entries(PLATFORMS).map(async ([name, create]) => examinePlatform(name, create(), machines)),
  );

  return {
    drillbook: drillbookVersion(),
    node: process.versions.node,
    ready: platforms.some(({ name, runs }) => name === "etcd" && runs !== "not"),
    platforms,
    tools,
    docker,
    machines,
    leftovers: leftoverRuns,
    backupCopies: abandonedCopies(),
  };
}

async function tryBoot(): Promise<BootAttempt> {
  try {
    return { bootMs: await bootTestMachine(), error: null, oneUserReason: whyOneUser() };
  } catch (error) {
    const failure = { bootMs: null, error: messageOf(error) };
    if (!(error instanceof NoCgroupError)) return failure;

    return { ...failure, cgroupRemedy: error.remedy, oneUserReason: whyOneUser() };
  }
}

async function examinePlatform(name: string, platform: Platform, boot: BootAttempt): Promise<PlatformReport> {
  const programs = [...requiredPrograms(platform), ...SYSTEM_PROGRAMS];
  const executionMode = await chooseExecutionMode({ capabilities: requiredCapabilities(platform), programs });
  const isImageForced = imageMode() === "always";

  const unmetPrerequisites = executionMode.kind === "direct" ? [] : [executionMode.unmetPrerequisite];
  const remedy: string[] = [];
  const needsImage = executionMode.kind !== "direct" || isImageForced;

  if (needsImage) {
    remedy.push(...(await stepsToImage()));
    if (executionMode.kind === "direct") unmetPrerequisites.push("DRILLBOOK_IMAGE=always asks for the image");
  } else if (boot.error !== null) {
    // A run boots no test machine, so it would not turn to the image by itself.
    unmetPrerequisites.push(boot.error);
    remedy.push(...(await stepsToImage("always")));
  }

  for (const problem of kernelProblemsOf(platform)) {
    unmetPrerequisites.push(problem.unmetPrerequisite);
    remedy.push(problem.remedy);
  }

  const modeLabel = needsImage ? "in the image" : "directly";
  return { name, runs: remedy.length > 0 ? "not" : modeLabel, unmetPrerequisites, remedy };
}

/** The image meets all prerequisites at once, while fixing one on the host may only uncover the next. */
async function stepsToImage(mode: "allow" | "always" = "allow"): Promise<readonly string[]> {
  const engine = await findImageEngine();
  const steps = "remedy" in engine ? [engine.remedy] : [];

  if (mode === "always" || !hasConsent()) steps.push(`set DRILLBOOK_IMAGE=${mode} (Drillbook then starts ${RISK})`);
  return steps;
}

function kernelProblemsOf(platform: Platform): readonly KernelProblem[] {
  const problems: (KernelProblem | undefined)[] = [];

  if (hasFeature(platform, "pods") || hasFeature(platform, "containers")) problems.push(trafficControlProblem());
  if (hasFeature(platform, "pods")) problems.push(inotifyProblem());
  return problems.filter((problem) => problem !== undefined);
}
