import { setImmediate } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { runSecrets, systemClock } from "../core/index.ts";
import { Events } from "./events.ts";
import type { Note } from "./reporter.ts";

test("awaits a hook before the reporter's next event, without holding up other reporters", async () => {
  const calls: string[] = [];
  const slow = {
    async onNote({ text }: Note) {
      await setImmediate();
      calls.push(`slow begins ${text}`);
      await setImmediate();
      calls.push(`slow ends ${text}`);
    },
  };
  const events = new Events([slow, { onNote: ({ text }) => calls.push(`quick ${text}`) }]);

  events.info("a");
  events.info("b");
  await events.flush();

  expect(calls).toEqual(["quick a", "quick b", "slow begins a", "slow ends a", "slow begins b", "slow ends b"]);
});

test("warns once about a hook that keeps failing, and hides the secrets in its error", async () => {
  runSecrets.add(["violet-walrus-17"]);
  const notes: Note[] = [];
  const failing = { onNote: () => Promise.reject(new Error("bad key violet-walrus-17")) };
  const events = new Events([failing, { onNote: (note) => notes.push(note) }]);

  events.info("a");
  events.info("b");
  await events.flush();

  const warnings = notes.filter(({ level }) => level === "warning").map(({ text }) => text);
  expect(warnings).toEqual([expect.stringContaining("A reporter failed in onNote: bad key")]);
  expect(events.reporterErrors).toEqual(warnings);
  expect(warnings[0]).not.toContain("violet-walrus-17");
});

test("gives up on a reporter whose hook never finishes", async () => {
  const onNote = vi.fn<() => Promise<void>>(() => new Promise(() => {}));
  const events = new Events([{ onNote }], { ...systemClock(), sleep: async () => {} });

  events.info("a");
  events.info("b");
  await events.flush();

  expect(onNote).toHaveBeenCalledOnce();
  expect(events.reporterErrors).toEqual([expect.stringContaining("did not finish within 60 s")]);
});
