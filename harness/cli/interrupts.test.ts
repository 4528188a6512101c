import { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import { watchInterrupts } from "./interrupts.ts";

test("stops gracefully on the first signal, and forcibly on the second", () => {
  const source = new EventEmitter();
  let nowMs = 0;
  using interrupts = watchInterrupts(source, () => nowMs);
  source.emit("SIGINT", "SIGINT");
  expect([interrupts.graceful.aborted, interrupts.forced.aborted]).toEqual([true, false]);
  nowMs = 1000;
  source.emit("SIGTERM", "SIGTERM");
  expect(interrupts.forced.aborted).toBe(true);
});

test("counts two signals within the debounce time as one", () => {
  const source = new EventEmitter();
  let nowMs = 0;
  using interrupts = watchInterrupts(source, () => nowMs);
  source.emit("SIGINT", "SIGINT");
  nowMs = 5;
  source.emit("SIGINT", "SIGINT");
  expect([interrupts.graceful.aborted, interrupts.forced.aborted]).toEqual([true, false]);
});

test("removes its signal handlers when disposed", () => {
  const source = new EventEmitter();
  watchInterrupts(source)[Symbol.dispose]();
  expect(source.eventNames()).toEqual([]);
});
