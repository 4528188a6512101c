/** Runs the user's own checks, and lists the platform's inventory, before the fault and after the recovery. */
import { inspect } from "node:util";
import { hasFeature, machineOf } from "../cluster/index.ts";
import {
  DrillError,
  finishesWithin,
  formatMs,
  messageOf,
  millisecondsOf,
  OutputTail,
  redact,
  waitUntil,
} from "../core/index.ts";
import type { EntryOf } from "../ledger/index.ts";
import type { UserCheck } from "./drill.ts";
import { currentMembers, withWorkers, type Context } from "./stage.ts";

type Attempt = Pick<EntryOf<"user-check">, "detail" | "holds">;

const RETRY_AFTER_MS = 500;
const MAX_DETAIL_CHARS = 300;

/** Records whether each check holds. @throws DrillError if one does not hold before the fault, since it proves nothing then. */
export async function runUserChecks(ctx: Context, when: "before" | "after"): Promise<void> {
  const { drill, ledger, run } = ctx;
  for (const check of drill.verify ?? []) {
    const [sentAtMs, withinMs] = [run.clock.nowMs(), millisecondsOf(check.within ?? "10s")];
    let attempt = { holds: null, detail: "" } as Attempt;
    await waitUntil(
      run,
      withinMs,
      async () => (attempt = await tryCheck(ctx, check, withinMs)).holds === true,
      RETRY_AFTER_MS,
    );
    // A check that holds only once, such as one that adds a user, would accuse the runbook.
    if (when === "before" && attempt.holds === true) {
      const again = await tryCheck(ctx, check, withinMs);
      attempt = again.holds === true ? again : { ...again, detail: `the second time, ${again.detail}` };
    }
    run.signal.throwIfAborted();
    ledger.record({ kind: "user-check", atMs: run.clock.nowMs(), sentAtMs, name: check.name, when, ...attempt });
    if (when === "after" || attempt.holds === true) continue;
    const message = `"${check.name}" does not hold before the fault, so nothing was broken: ${attempt.detail}. Fix it in drill.ts`;
    throw new DrillError("environment", "verify", message);
  }
}

/** Whether a function's result is false, null, a probe's `{ seen: false }`, or a list with one of these. */
function saysNo(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(saysNo);
  return value === false || value === null || (typeof value === "object" && "seen" in value && value.seen !== true);
}

async function tryCheck(
  ctx: Context,
  { on = "workstation", run: check }: UserCheck,
  timeoutMs: number,
): Promise<Attempt> {
  const { cluster, drill, run } = ctx;
  const members = hasFeature(drill.platform, "machines") ? await currentMembers(ctx) : [];
  const timedOut = { holds: false, detail: `no result within ${formatMs(timeoutMs)}` };
  const shorten = (text: string): string =>
    redact(text)
      .trim()
      .replaceAll(/\s*\n\s*/g, "; ")
      .slice(-MAX_DETAIL_CHARS);
  if (typeof check !== "string") {
    const context = {
      workstation: machineOf(cluster.workstation, run),
      members: members.map(({ machine, peerUrl }) => machineOf(machine, run, peerUrl)),
    };
    const result = Promise.try(check, context).then(
      (value): Attempt =>
        saysNo(value)
          ? { holds: false, detail: shorten(`it returned ${inspect(value)}`) }
          : { holds: true, detail: "" },
      (error: unknown): Attempt => ({ holds: false, detail: shorten(messageOf(error)) }),
    );
    return (await finishesWithin(run.clock, result, timeoutMs)) ? result : timedOut;
  }
  const machines =
    on === "each member"
      ? members.map(({ machine }) => machine)
      : [cluster.workstation, ...withWorkers(cluster).nodes.map(({ machine }) => machine)].filter(
          ({ name }) => name === on,
        );
  for (const machine of machines) {
    await using shell = await machine.openSession({}).catch(() => null);
    if (shell === null) return { holds: null, detail: `${machine.name} is off` };
    const tail = new OutputTail(4 * MAX_DETAIL_CHARS);
    // In a subshell, `exit` ends the command and not the session. Without it, bash 5.2 runs the ERR trap for `( ! a | b )`.
    const { exitCode } = await shell.run(`(\n${check}\nexit $?\n)`, {
      timeoutMs,
      signal: run.signal,
      output: tail.write,
    });
    if (exitCode === null) return timedOut;
    if (exitCode !== 0) {
      return {
        holds: false,
        detail: [`exit ${exitCode} on ${machine.name}`, shorten(tail.text())].filter(Boolean).join(": "),
      };
    }
  }
  return machines.length === 0 ? { holds: null, detail: "no machine holds a member" } : { holds: true, detail: "" };
}

/** Lists the platform's inventory. Returns a function that records what of it is gone, once the cluster has recovered. */
export async function watchInventory(ctx: Context): Promise<() => Promise<void>> {
  const {
    cluster: { inventory },
    ledger,
    run,
  } = ctx;
  if (inventory === undefined) return async () => {};
  const list = async () =>
    new Map(
      await Promise.all(
        (await currentMembers(ctx)).map(async ({ name }) => [name, new Set(await inventory(name))] as const),
      ),
    );
  const before = await list();
  return async () => {
    const gone = [...(await list())].flatMap(([node, items]) => [...(before.get(node)?.difference(items) ?? [])]);
    ledger.record({
      kind: "platform-changes",
      atMs: run.clock.nowMs(),
      changes: [...new Set(gone)].map((item) => `${item} is gone`),
    });
  };
}
