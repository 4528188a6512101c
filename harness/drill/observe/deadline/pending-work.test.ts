import { expect, test } from "vitest";
import { systemClock } from "../../../core/index.ts";
import { readUnits } from "../machines/services.ts";
import { busyUnitsOf, listDueTimers } from "./pending-work.ts";

const RUNNING = "ActiveState=active\nSubState=running";

test.for([
  { unit: "is starting", properties: "Id=old.service\nActiveState=activating", isBusy: true },
  { unit: "waits for another", properties: "Id=old.service\nActiveState=inactive\nJob=7", isBusy: true },
  { unit: "runs only since the fault", properties: `Id=new.service\n${RUNNING}`, isBusy: true },
  { unit: "is cron", properties: `Id=cron.service\n${RUNNING}`, isBusy: true },
  { unit: "ran before the fault", properties: `Id=old.service\n${RUNNING}`, isBusy: false },
  { unit: "has finished", properties: "Id=new.service\nActiveState=active\nSubState=exited", isBusy: false },
  { unit: "keeps crashing", properties: "Id=old.service\nActiveState=activating\nNRestarts=2", isBusy: false },
  { unit: "is a target", properties: "Id=multi-user.target\nActiveState=inactive\nJob=1", isBusy: false },
  { unit: "belongs to systemd", properties: `Id=systemd-hostnamed.service\n${RUNNING}`, isBusy: false },
])("decides whether a unit that $unit may still cure a failure", async ({ isBusy, properties }) => {
  const units = await readUnits({ run: async () => properties });

  expect(busyUnitsOf(units, ["old.service", "cron.service"])).toHaveLength(isBusy ? 1 : 0);
});

test("lists only the timers that are due in time, and have not elapsed since the last change", async () => {
  const clock = systemClock();
  const inMinutes = (minutes: number): number => (Date.now() + minutes * 60_000) * 1000;
  const timers = [
    { unit: "due.timer", next: inMinutes(2), last: null },
    { unit: "due-again.timer", next: inMinutes(2), last: inMinutes(-3) },
    { unit: "has-run.timer", next: inMinutes(2), last: inMinutes(-1) },
    { unit: "too-late.timer", next: inMinutes(20), last: 0 },
    { unit: "elapsed.timer", next: null, last: inMinutes(-3) },
    { unit: "systemd-tmpfiles-clean.timer", next: inMinutes(2), last: null },
  ];
  const times = { lastChangeAtMs: clock.nowMs() - 120_000, untilMs: clock.nowMs() + 600_000 };

  const due = await listDueTimers({ run: async () => JSON.stringify(timers) }, clock, times);

  expect(due).toEqual(["due.timer", "due-again.timer"]);
});
