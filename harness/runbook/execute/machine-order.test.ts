import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import type { RunbookStep } from "../plan/runbook-step.ts";
import { inTurn } from "./machine-order.ts";

/** Executes a block on each machine. A `start` returns once `quorum` machines have begun one. */
async function orderOf(commands: readonly string[], machines: readonly string[], quorum: number): Promise<string> {
  const order: string[] = [];
  const started = new Set<string>();
  const hasQuorum = Promise.withResolvers<void>();

  const execute = async ({ command, role }: RunbookStep): Promise<void> => {
    order.push(`${role} ${command}`);
    if (command !== "start") return;

    started.add(role);
    if (started.size >= quorum) hasQuorum.resolve();
    await hasQuorum.promise;
  };
  const awaitWaiting = async ({ command }: RunbookStep, signal: AbortSignal): Promise<boolean> => {
    if (command === "start" && started.size < quorum) return true;

    await once(signal, "abort");
    return false;
  };

  const lanes = machines.map((role) => commands.map((command) => ({ command, role }) as RunbookStep));
  await inTurn(lanes, execute, awaitWaiting);
  return order.join(", ");
}

test("runs the whole block on one machine after another if no start waits", async () => {
  expect(await orderOf(["start", "check"], ["a", "b"], 1)).toBe("a start, a check, b start, b check");
});

test("brings every machine to a start that waits, and only then runs the rest", async () => {
  expect(await orderOf(["restore", "start", "check"], ["a", "b", "c"], 2)).toBe(
    "a restore, a start, b restore, b start, c restore, c start, a check, b check, c check",
  );
});

test("lets several starts wait at the same time", async () => {
  expect(await orderOf(["start", "check"], ["a", "b", "c"], 3)).toBe(
    "a start, b start, c start, a check, b check, c check",
  );
});

test("waits for a step to end if it is known at once that it will not wait for a quorum", async () => {
  const order: string[] = [];
  const execute = async ({ command }: RunbookStep): Promise<void> => {
    order.push(`${command} begins`);
    await setImmediate();
    order.push(`${command} ends`);
  };

  const lane = ["stop", "start"].map((command) => ({ command }) as RunbookStep);
  await inTurn([lane], execute, async () => false);

  expect(order).toEqual(["stop begins", "stop ends", "start begins", "start ends"]);
});
