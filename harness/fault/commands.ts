/** A fault that is defined by shell commands, for example to simulate a human mistake. */
import { z } from "zod";
import { millisecondsOf, parseDurationMs, type Duration } from "../core/index.ts";
import { defineFault } from "./define-fault.ts";
import { degradationDefaults } from "./drill-defaults.ts";
import { faultType } from "./fault-type.ts";
import type { ChosenTargets, Observation, Probe, ProbeContext, Targets } from "./fault.ts";
import { eventually } from "./probes.ts";
import { effectOf, TARGETS_SCHEMA } from "./targets.ts";

export interface CommandsFaultOptions {
  /** What is broken, for the report. */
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

/** A fault that runs a shell command on `targets`. Service starts and stops during it are attributed to the fault. */
export const commands = faultType(
  "commands",
  {
    requires: ["machines"],
    options: {
      targets: TARGETS_SCHEMA,
      effect: text,
      run: text,
      symptom: text,
      repaired: text.optional(),
      within: z.string().refine(parseDurationMs, "expected a duration such as 30s.").optional(),
    },
  },
  ({ effect, repaired, run, symptom, targets, within = "5s" }: CommandsFaultOptions, platform) => {
    /** Before the fault, the command must fail on every node. Afterwards, it must succeed on every node. */
    const probeCommand = async (
      command: string,
      { nodes }: ChosenTargets,
      context: ProbeContext,
    ): Promise<Observation> =>
      eventually(context, millisecondsOf(within), async () => {
        const options = { signal: context.run.signal, timeoutMs: COMMAND_TIMEOUT_MS, output: () => {} };
        const exitCodes = await Promise.all(
          nodes.map(async ({ machine }) => {
            await using shell = await machine.openSession({});
            return (await shell.run(command, options)).exitCode;
          }),
        );
        const detail = `\`${command}\`: ${nodes.map(({ name }, i) => `exit ${exitCodes[i]} on ${name}`).join(", ")}`;
        // An exit code of 126 or above means that the program could not run or was killed.
        if (exitCodes.some((code) => code === null || code >= 126)) return { seen: null, detail };
        return {
          seen: context.when === "before" ? exitCodes.includes(0) : exitCodes.every((code) => code === 0),
          detail,
        };
      });
    const damage: Probe<ChosenTargets> = async (chosen, context) => {
      // Right after the fault the command must fail, so do not wait for it to succeed.
      const when = context.when === "after" ? "before" : context.when;
      const { detail, seen } = await probeCommand(repaired ?? "", chosen, { ...context, when });
      return { seen: seen === null ? null : !seen, detail };
    };
    return defineFault({
      id: "commands",
      effect: effectOf(targets, effect),
      targets,
      drillDefaults: degradationDefaults(targets, platform),
      blastRadius: ({ nodes }) => nodes.map(({ name }) => `${name}: ${effect}`),
      inject: async ({ nodes }) => Promise.all(nodes.map(async (node) => node.run(run))),
      symptoms: { "symptom-command-succeeds": async (chosen, context) => probeCommand(symptom, chosen, context) },
      damage: repaired === undefined ? undefined : damage,
      hasSlowSymptoms: true,
    });
  },
);
