/** Runs the user's own checks before the fault, after the recovery, and after the restart. */
import { inspect } from "node:util";
import { ProcessOutput } from "zx/core";
import { hasFeature, machineOf } from "../../../sandbox/cluster/index.ts";
import {
  DrillError,
  finishesWithin,
  formatMs,
  hostNameOf,
  messageOf,
  millisecondsOf,
  OutputTail,
  redact,
  waitUntil,
} from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import type { MachineDriver } from "../../../sandbox/machine/index.ts";
import { saysNo } from "../../../analysis/measure/index.ts";
import type { UserCheck } from "./user-check.ts";
import { currentMembers, withWorkers, type ObserverContext } from "../context.ts";
import type { Observer } from "../observer.ts";

type UserCheckTry = Pick<EntryOf<"user-check">, "detail" | "holds">;

const HOLDS: UserCheckTry = { holds: true, detail: "" };
const RETRY_AFTER_MS = 500;
const MAX_DETAIL_CHARS = 300;

export function watchUserChecks(ctx: ObserverContext): Observer {
  return {
    beforeFault: async () => runUserChecks(ctx, "before"),
    // The restart may repair what the runbook has left broken, such as a service that started before its data was back.
    afterReadBack: async ({ mayRestart }) => {
      if (mayRestart) await runUserChecks(ctx, "recovered");
    },
    // It may also undo what the runbook has repaired.
    afterRestart: async () => runUserChecks(ctx, "after"),
  };
}

/** Records whether each check holds. @throws DrillError if one does not hold before the fault, since it proves nothing then. */
async function runUserChecks(ctx: ObserverContext, when: EntryOf<"user-check">["when"]): Promise<void> {
  const { drill, ledger, run } = ctx;
  for (const check of drill.verify ?? []) {
    const sentAtMs = run.clock.nowMs();
    const withinMs = millisecondsOf(check.within ?? "10s");
    let attempt = await tryUntilItHolds(ctx, check, withinMs);

    // A check that holds only once, such as one that adds a user, would cause a false failure.
    if (when === "before" && attempt.holds === true) {
      const again = await tryCheck(ctx, check, withinMs);
      attempt = again.holds === true ? again : { ...again, detail: `the second time, ${again.detail}` };
    }

    run.signal.throwIfAborted();
    ledger.record({ kind: "user-check", atMs: run.clock.nowMs(), sentAtMs, name: check.name, when, ...attempt });
    if (when !== "before" || attempt.holds === true) continue;

    const message = `"${check.name}" already fails on the healthy cluster, so no fault was injected: ${attempt.detail}. Fix it in drill.ts`;
    throw new DrillError("environment", "verify", message);
  }
}

/** Returns the last attempt. */
async function tryUntilItHolds(ctx: ObserverContext, check: UserCheck, withinMs: number): Promise<UserCheckTry> {
  let attempt: UserCheckTry = { holds: null, detail: "" };
  const holds = async (): Promise<boolean> => {
    attempt = await tryCheck(ctx, check, withinMs);
    return attempt.holds === true;
  };

  await waitUntil(ctx.run, withinMs, holds, RETRY_AFTER_MS);
  return attempt;
}

async function tryCheck(
  ctx: ObserverContext,
  { on = "workstation", run: check }: UserCheck,
  timeoutMs: number,
): Promise<UserCheckTry> {
  const { cluster, drill, run } = ctx;
  const members = hasFeature(drill.platform, "machines") ? await currentMembers(ctx) : [];

  if (typeof check !== "string") {
    const context = {
      workstation: machineOf(cluster.workstation, run),
      members: members.map(({ machine, peerUrl }) => machineOf(machine, run, peerUrl)),
    };
    const attempt = tryFunction(() => check(context), run);
    const hasFinished = await finishesWithin(run.clock, attempt, timeoutMs);
    return hasFinished ? attempt : timedOut(timeoutMs);
  }

  const allMachines = [cluster.workstation, ...withWorkers(cluster).nodes.map(({ machine }) => machine)];
  const machines =
    on === "each member" ? members.map(({ machine }) => machine) : allMachines.filter(({ name }) => name === on);
  if (machines.length === 0) return { holds: null, detail: "no machine runs a cluster member" };

  for (const machine of machines) {
    const attempt = await tryCommand(ctx, machine, check, timeoutMs);
    if (attempt.holds !== true) return attempt;
  }
  return HOLDS;
}

async function tryFunction(check: () => unknown, { hidesOutput }: ObserverContext["run"]): Promise<UserCheckTry> {
  try {
    const value = await check();
    return saysNo(value) ? { holds: false, detail: shorten(`it returned ${inspect(value)}`) } : HOLDS;
  } catch (error) {
    // zx's message quotes stdout if stderr is empty.
    const isPrivate = hidesOutput && error instanceof ProcessOutput;
    return { holds: false, detail: shorten(isPrivate ? `exit ${error.exitCode} ${error.stderr}` : messageOf(error)) };
  }
}

async function tryCommand(
  { run }: ObserverContext,
  machine: MachineDriver,
  command: string,
  timeoutMs: number,
): Promise<UserCheckTry> {
  const host = hostNameOf(run, machine.name);
  await using shell = await machine.openSession({}, { isLogin: true }).catch(() => null);
  if (shell === null) return { holds: null, detail: `${host} is powered off` };

  // In a subshell, `exit` ends the command and not the session. Without it, bash 5.2 runs the ERR trap for `( ! a | b )`.
  const dropStdout = run.hidesOutput ? "exec >/dev/null; " : "";
  const subshell = `(${dropStdout}\n${command}\nexit $?\n)`;
  const tail = new OutputTail(4 * MAX_DETAIL_CHARS);
  const { exitCode } = await shell.run(subshell, { timeoutMs, signal: run.signal, output: tail.write });
  if (exitCode === null) return timedOut(timeoutMs);
  if (exitCode === 0) return HOLDS;

  const failure = `exit ${exitCode} on ${host}`;
  const output = shorten(tail.text());
  return { holds: false, detail: output === "" ? failure : `${failure}: ${output}` };
}

function timedOut(timeoutMs: number): UserCheckTry {
  return { holds: false, detail: `no result within ${formatMs(timeoutMs)}` };
}

function shorten(text: string): string {
  const lines = redact(text).trim();
  return lines.replaceAll(/\s*\n\s*/g, "; ").slice(-MAX_DETAIL_CHARS);
}
