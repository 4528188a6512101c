/** A fault that is defined by shell commands, for example to simulate a human mistake. */
import { z } from "zod";
import { hostNameOf, millisecondsOf, parseDurationMs, type Duration } from "../../../core/index.ts";
import type { ClusterNode } from "../../../sandbox/store/index.ts";
import { defineFault } from "../define-fault.ts";
import { degradationDefaults } from "../drill-defaults.ts";
import { faultType } from "../fault-type.ts";
import type { Probe, ProbeContext, Targets } from "../fault.ts";
import { eventually } from "../probes.ts";
import { effectOf, TARGETS_SCHEMA } from "../targets.ts";

export interface CommandsFaultOptions {
  /** A description of the fault, which the report shows. */
  readonly effect: string;
  readonly targets: Targets;
  /** Run in bash as root on all `targets` at once. If it fails or takes over two minutes, the drill is `broken`. */
  readonly run: string;
  /** A read-only command that confirms the fault: on each of `targets`, it must fail before `run` and succeed after. */
  readonly symptom: string;
  /** A read-only command that must succeed on each of `targets`, fail after `run`, and succeed after the recovery. */
  readonly repaired?: string;
  /** How long the `symptom` and `repaired` commands may take to succeed. Default: `5s`, enough for two elections. */
  readonly within?: Duration;
}

const COMMAND_TIMEOUT_MS = 120_000;
const text = z.string().min(1);

/**
 * A fault that runs a shell command on `targets`. Service starts and stops during it are attributed to the fault.
 * @example
 * commands({ targets: "one", effect: "etcd is stopped", run: "systemctl stop etcd", symptom: "! pidof etcd" });
 */
export const commands = faultType(
  "commands",
  {
    requires: ["machines"],
    canHitWorkers: () => true,
    options: {
      targets: TARGETS_SCHEMA,
      effect: text,
      run: text,
      symptom: text,
      repaired: text.optional(),
      within: z.string().refine(parseDurationMs, "expected a duration such as 30s.").optional(),
    },
    // Only the user knows the commands.
    disasters: [],
  },
  ({ effect, repaired, run, symptom, targets, within = "5s" }: CommandsFaultOptions, platform) => {
    const withinMs = millisecondsOf(within);

    return defineFault({
      id: "commands",
      effect: effectOf(targets, effect),
      targets,
      drillDefaults: degradationDefaults(targets, platform),
      blastRadius: ({ nodes }) => nodes.map(({ name }) => ({ node: name, effect })),
      inject: async ({ nodes }) => Promise.all(nodes.map(async (node) => node.run(run))),
      symptoms: { "symptom-command-succeeds": commandSucceeds(symptom, withinMs) },
      damage: repaired === undefined ? undefined : commandFails(repaired, withinMs),
      hasSlowSymptoms: true,
    });
  },
);

/** From this exit code on, the program could not run or was killed. */
const FIRST_ABNORMAL_EXIT_CODE = 126;

/** Before the fault, a success on any node shows the symptom. Afterwards, the command must succeed on every node. */
function commandSucceeds(command: string, withinMs: number): Probe {
  return async ({ nodes }, context) =>
    eventually(context, withinMs, async () => {
      const exitCodes = await Promise.all(nodes.map(async (node) => exitCodeOf(command, node, context)));
      const results = nodes.map(({ name }, index) => `exit ${exitCodes[index]} on ${hostNameOf(context.run, name)}`);
      const detail = `\`${command}\`: ${results.join(", ")}`;

      if (exitCodes.some((code) => code === null || code >= FIRST_ABNORMAL_EXIT_CODE)) return { seen: null, detail };
      if (context.when === "before") return { seen: exitCodes.includes(0), detail };

      return { seen: exitCodes.every((code) => code === 0), detail };
    });
}

function commandFails(command: string, withinMs: number): Probe {
  const succeeds = commandSucceeds(command, withinMs);

  return async (targets, context) => {
    // Right after the fault the command must fail, so do not wait for it to succeed.
    const when = context.when === "after" ? "before" : context.when;
    const { detail, seen } = await succeeds(targets, { ...context, when });

    return { seen: seen === null ? null : !seen, detail };
  };
}

async function exitCodeOf(command: string, { machine }: ClusterNode, { run }: ProbeContext): Promise<number | null> {
  await using shell = await machine.openSession({}, { isLogin: true });
  const { exitCode } = await shell.run(command, {
    signal: run.signal,
    timeoutMs: COMMAND_TIMEOUT_MS,
    output: () => {},
  });

  return exitCode;
}
