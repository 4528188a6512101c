/** Detects calls that a simulated program does not support. They break the drill, and do not fail the runbook. */
import { posix } from "node:path";
import { docsPath, DrillError, hostNameOf, redact, tryOr } from "../../core/index.ts";
import type { StepEntry } from "../../ledger/index.ts";
import type { Disk } from "../../sandbox/machine/index.ts";
import type { Span } from "../../analysis/measure/index.ts";
import { machinesOf } from "../observe/context.ts";
import type { Runbook } from "../../runbook/index.ts";
import type { PhaseContext } from "./stage.ts";

/**
 * A stand-in writes the call that it lacks into a new file here (docs/reference/platforms/custom.md). Every user can, the
 * file outlasts a reboot, and the caller cannot swallow it like an exit code or a message.
 */
const REPORT_FOLDER = "/var/tmp";
/** The Unix time in nanoseconds follows it. */
const REPORT_PREFIX = "drillbook-unsupported.";

interface UnsupportedCall {
  readonly node: string;
  readonly command: string;
  readonly atUnixMs: number;
}

export interface UnsupportedCallWatch extends Disposable {
  /** @throws DrillError `environment` if a stand-in has reported a call that it lacks. */
  assertAllSupported(): void;
}

export function watchUnsupportedCalls(
  { cluster, ledger, run }: PhaseContext,
  runbook: Runbook | null,
): UnsupportedCallWatch {
  const steps: StepEntry[] = [];
  /** The user has seen these calls fail, and has continued without them. */
  const excusedSpans: Span[] = [];
  let pausedAtMs = 0;

  const subscription = ledger.subscribe((entry) => {
    if (entry.kind === "step") steps.push(entry);
    if (entry.kind === "paused") pausedAtMs = entry.atMs;
    if (entry.kind === "resumed") {
      excusedSpans.push({ fromMs: entry.choice === "stop" ? pausedAtMs : 0, untilMs: entry.atMs });
    }
  });

  const toRunMs = (unixMs: number): number => run.clock.nowMs() - (Date.now() - unixMs);
  const counts = ({ atUnixMs }: UnsupportedCall): boolean =>
    excusedSpans.every(({ fromMs, untilMs }) => toRunMs(atUnixMs) < fromMs || toRunMs(atUnixMs) > untilMs);

  const locationOf = ({ atUnixMs, node }: UnsupportedCall): string => {
    const atMs = toRunMs(atUnixMs);
    const running = steps.filter(({ endMs, startMs }) => (startMs ?? Infinity) <= atMs && atMs <= (endMs ?? 0));
    const step = running.find((candidate) => candidate.node === node) ?? running[0];

    const host = hostNameOf(run, node);
    return step === undefined ? `on ${host}` : `${step.file ?? runbook?.file}:${step.line}, on ${host}`;
  };

  return {
    assertAllSupported: () => {
      // A machine that is deleted, or is a pod, has no such folder.
      const calls = [...machinesOf(cluster)].flatMap(([node, { disk }]) => tryOr(() => readReports(node, disk), []));
      const [call] = calls.filter(counts).toSorted((first, second) => first.atUnixMs - second.atUnixMs);
      if (call === undefined) return;

      const problem = `the simulated platform does not support \`${call.command}\` (${locationOf(call)})`;
      throw new DrillError("environment", "runbook", `${redact(problem)}. See ${docsPath("reference/platforms.md")}`);
    },
    [Symbol.dispose]: () => subscription[Symbol.dispose](),
  };
}

function readReports(node: string, disk: Disk): readonly UnsupportedCall[] {
  const names = disk.list(REPORT_FOLDER).filter((name) => name.startsWith(REPORT_PREFIX));

  return names.map((name) => ({
    node,
    command: disk.readText(posix.join(REPORT_FOLDER, name)).trim(),
    // A file's own time can lag by a tick of the kernel, which is longer than a quick step.
    atUnixMs: Number(name.slice(REPORT_PREFIX.length)) / 1e6,
  }));
}
