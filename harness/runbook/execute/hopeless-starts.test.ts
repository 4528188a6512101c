import { expect, test } from "vitest";
import { manualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import { runbookOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";
import { HopelessStarts } from "./hopeless-starts.ts";

const START = "systemctl start etcd";

interface Machine {
  readonly commands?: string;
  /** Further options of the plan's entry. */
  readonly options?: string;
  /** That of its last command. Default: it runs. */
  readonly state?: "ended" | "not-begun";
  readonly mayGetQuorum?: true;
}

/** Whether the block is cancelled, in which n1 is blocked in a hopeless start, and n2 does as given. */
async function isCancelledWith({ commands = START, mayGetQuorum, options = "", state }: Machine): Promise<boolean> {
  const stepsOf = (fence: string, text: string): readonly RunbookStep[] =>
    runbookOf(`\`\`\`sh ${fence}\n${text}\n\`\`\`\n`).steps;
  const lanes = [stepsOf("on=n1", START), stepsOf(`on=n2 ${options}`, commands)];

  const clock = manualClock();
  await using starts = new HopelessStarts(lanes, clock, async ({ role }, unit) => {
    return unit === "etcd" && (role === "n1" || mayGetQuorum === undefined);
  });

  for (const step of lanes.flat()) {
    const isLastOfSecond = step === lanes[1]?.at(-1);
    if (!isLastOfSecond || state !== "not-begun") starts.noteStart(step);
    if (isLastOfSecond ? state === "ended" : step.role === "n2") starts.noteEnd(step);
  }
  for (let second = 0; second < 3; second++) await clock.advance(1000);

  return starts.signal.aborted;
}

test.for<[string, Machine]>([
  ["is blocked in the same start", {}],
  ["restarts the unit with sudo", { commands: "sudo systemctl restart etcd.service" }],
  ["enables and starts the unit", { commands: "systemctl daemon-reload\nsystemctl enable --now etcd" }],
  ["has finished the block", { state: "ended" }],
])("cancels a hopeless start if the other machine %s", async ([, machine]) => {
  expect(await isCancelledWith(machine)).toBe(true);
});

test.for<[string, Machine]>([
  ["is yet to start", { state: "not-begun" }],
  ["may get a quorum", { mayGetQuorum: true }],
  ["runs another command", { commands: "sleep 60" }],
  ["starts another unit", { commands: "systemctl start restore" }],
  ["starts a second unit, too", { commands: "systemctl start restore etcd" }],
  ["is expected to fail", { options: "expect=failure" }],
  ["retries its start", { options: "retry=1m" }],
  ["ignores the failure", { commands: `${START} || true` }],
  ["continues after the failure", { commands: `${START}; echo started` }],
  ["pipes the output", { commands: `${START} | tee start.log` }],
  ["negates the result", { commands: `! ${START}` }],
  ["tests the result", { commands: `if ${START}; then echo started; fi` }],
  ["starts in the background", { commands: `${START} &` }],
  ["starts through a script", { commands: "/opt/start.sh" }],
  ["starts in a nested shell", { commands: `ssh n3\n${START}` }],
])("lets a hopeless start wait if the other machine %s", async ([, machine]) => {
  expect(await isCancelledWith(machine)).toBe(false);
});

test("lets a hopeless start wait if it may fail", async () => {
  const steps = runbookOf(`\`\`\`sh on=n1\n${START}\n\`\`\`\n`).steps.map((step) => ({
    ...step,
    expect: "any" as const,
  }));
  const clock = manualClock();
  await using starts = new HopelessStarts([steps], clock, async () => true);

  for (const step of steps) starts.noteStart(step);
  await clock.advance(1000);

  expect(starts.signal.aborted).toBe(false);
});
