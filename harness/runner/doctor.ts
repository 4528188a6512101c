/** Checks what drills need from this computer. */
import { drillbookVersion, messageOf } from "../core/index.ts";
import {
  abandonedCopies,
  bootTestMachine,
  capabilitiesNotInNamespaces,
  leftovers,
  type AbsentCapability,
  type Leftover,
} from "../machine/index.ts";
import { inspectDocker, inspectTools, type DockerReport, type ToolReport } from "../tools/index.ts";

/** The output of `doctor --json`. */
export interface HostReport {
  readonly drillbook: string;
  readonly node: string;
  /** Whether drills can run, even if programs must be built first. */
  readonly ready: boolean;
  readonly tools: readonly ToolReport[];
  readonly docker: DockerReport;
  readonly machines: BootAttempt & { readonly absentCapabilities: readonly AbsentCapability[] };
  readonly leftovers: readonly Leftover[];
  readonly backupCopies: readonly string[];
}

interface BootAttempt {
  readonly bootMs: number | null;
  readonly error: string | null;
}

/** Boots one machine, and changes nothing. */
export async function examineHost(): Promise<HostReport> {
  const [boot, tools, docker, leftoverRuns] = await Promise.all([
    tryBoot(),
    inspectTools(),
    inspectDocker(),
    leftovers(),
  ]);
  const hasRequiredTools = tools.every((tool) => tool.isOptional || tool.state !== "missing");

  return {
    drillbook: drillbookVersion(),
    node: process.versions.node,
    ready: boot.error === null && hasRequiredTools,
    tools,
    docker,
    machines: { ...boot, absentCapabilities: capabilitiesNotInNamespaces() },
    leftovers: leftoverRuns,
    backupCopies: abandonedCopies(),
  };
}

async function tryBoot(): Promise<BootAttempt> {
  try {
    return { bootMs: await bootTestMachine(), error: null };
  } catch (error) {
    return { bootMs: null, error: messageOf(error) };
  }
}
