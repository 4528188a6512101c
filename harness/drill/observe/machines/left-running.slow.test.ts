/** What counts as left running, on a real machine. */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { seededRandom, systemClock } from "../../../core/index.ts";
import { openProcessSubstrate, runOn, SYSTEM_PROGRAMS } from "../../../sandbox/machine/index.ts";
import { listShellProcesses } from "./left-running.ts";

test("lists what the steps have left, but not a command that Drillbook has started since", async (context) => {
  const programs = await programsOrSkip(context, ...SYSTEM_PROGRAMS);
  using scratch = mkdtempDisposableSync(join(tmpdir(), "drillbook-left-running-"));
  const folders = { workDir: join(scratch.path, "work"), evidenceDir: scratch.path };
  const { signal } = context;
  const run = { ...folders, runId: `left-${process.pid}`, signal, clock: systemClock(), random: seededRandom(1) };

  await using substrate = await openProcessSubstrate({ run, recorder: { record: () => {}, flush: () => {} } });
  const machine = await substrate.createWorkstation({ name: "workstation", programs });
  const stop = new AbortController();
  const limits = { signal: AbortSignal.any([signal, stop.signal]), timeoutMs: 60_000 };

  const ctx = { cluster: {}, run, substrate };
  const sleepsLeft = (runbookEndMs: number): readonly string[] =>
    listShellProcesses(ctx, runbookEndMs)
      .map(({ command }) => command)
      .filter((command) => command.startsWith("sleep"))
      .toSorted();

  await runOn(machine, "systemctl start multi-user.target", limits);
  await runOn(machine, "nohup sleep 601 >/dev/null 2>&1 &", limits);
  await runOn(machine, "(until [ -e /run/go ]; do sleep 0.1; done; exec sleep 602) >/dev/null 2>&1 &", limits);
  const unfinishedStep = runOn(machine, "sleep 603", limits);
  await expect.poll(() => sleepsLeft(Infinity), { timeout: 10_000 }).toContain("sleep 603");

  // A process's start time is exact only to a tick of the kernel's clock.
  await run.clock.sleep(100, signal);
  const runbookEndMs = run.clock.nowMs();
  await run.clock.sleep(100, signal);

  const probe = runOn(machine, "touch /run/go; sleep 604", limits);
  const commands = Promise.allSettled([unfinishedStep, probe]);
  const all = ["sleep 601", "sleep 602", "sleep 603", "sleep 604"];
  await expect.poll(() => sleepsLeft(Infinity), { timeout: 10_000 }).toEqual(all);
  const left = sleepsLeft(runbookEndMs);
  stop.abort();
  await commands;

  expect(left).toEqual(["sleep 601", "sleep 602", "sleep 603"]);
});
