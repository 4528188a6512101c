import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import type { Reporter, RunBegin } from "./reporter.ts";
import { Session } from "./session.ts";

function openSession(jobs: number, reporters: readonly Reporter[] = []) {
  const stop = new AbortController();
  const interrupts = { graceful: stop.signal, forced: stop.signal };
  return { stop, session: new Session({ out: "reports", jobs }, { cwd: "/", reporters, interrupts }) };
}

test("starts no job after an error, and throws it only when the running jobs have ended", async () => {
  const { session } = openSession(2);
  const endedJobs: string[] = [];
  session.events.emit("onRunBegin", {} as RunBegin);

  const running = session.runJobs(["slow", "broken", "queued"], async (name) => {
    if (name === "broken") throw new Error("no disk");
    await setImmediate();
    endedJobs.push(name);
  });

  await expect(running).rejects.toThrow("no disk");
  expect(endedJobs).toEqual(["slow"]);
});

test("starts no second job if the first fails before its drill has loaded", async () => {
  const { session } = openSession(2);
  const startedJobs: string[] = [];

  const running = session.runJobs(["refused", "queued"], async (name) => {
    startedJobs.push(name);
    await setImmediate();
    throw new Error("bad input");
  });

  await expect(running).rejects.toThrow("bad input");
  expect(startedJobs).toEqual(["refused"]);
});

test("starts no job after an interrupt", async () => {
  const { session, stop } = openSession(1);

  const results = await session.runJobs(["a", "b", "c"], async (name) => {
    if (name === "b") stop.abort();
    return name;
  });

  expect(results).toEqual(["a", "b"]);
});

test("stops waiting for a reporter after a forced stop", async () => {
  const posted = Promise.withResolvers<void>();
  const { session, stop } = openSession(1, [{ onNote: () => posted.promise }]);
  session.events.info("downloading");

  stop.abort();
  await session.waitForReporters();

  expect(session.events.reporterErrors).toEqual([]);
  posted.resolve();
});
