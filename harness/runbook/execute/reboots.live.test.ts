/** Executes Markdown runbooks that reboot real machines. */
import { expect, test, type TestContext } from "vitest";
import { runbookOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { openProcessSubstrate, runOn, SYSTEM_PROGRAMS } from "../../sandbox/machine/index.ts";
import type { ClusterNode } from "../../sandbox/store/index.ts";
import { executeRunbook } from "./execute.ts";

/** Succeeds only on a boot after the first one. */
const HAS_REBOOTED = "test ! -e /run/first-boot";

function block(on: string, ...commands: readonly string[]): string {
  return [`\`\`\`sh on=${on}`, ...commands, "```", ""].join("\n");
}

async function execute(context: TestContext, text: string) {
  const programs = await programsOrSkip(context, ...SYSTEM_PROGRAMS);
  await using scratch = scratchRun();
  const { entries, recorder, run } = scratch;
  await using substrate = await openProcessSubstrate({ run, recorder });

  const machine = await substrate.createNode({ name: "n1", programs });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  await runOn(workstation, "until ssh n1 touch /run/first-boot; do sleep 0.1; done", { ...run, timeoutMs: 50_000 });

  const nodes = [{ name: "n1", machine } as ClusterNode];
  const cluster = { nodes, workstation, roleEnvironment: () => ({}) };
  const options = { part: "recovery", variant: null, bindings: [], cluster, recorder, run } as const;
  const isSuccess = await executeRunbook({ ...options, runbook: runbookOf(text) });

  return { isSuccess, entries, steps: entries.filter((entry) => entry.kind === "step") };
}

test("runs the next step in a new shell once the machine has booted", async (context) => {
  const text = block("n1", "old=1", "sudo systemctl reboot", HAS_REBOOTED, 'test -z "$old"');

  const { entries, isSuccess, steps } = await execute(context, text);

  expect(steps.map(({ exitCode }) => exitCode)).toEqual([0, 0, 0, 0]);
  expect(isSuccess).toBe(true);
  expect(entries.filter(({ kind }) => kind === "reboot")).toMatchObject([{ node: "n1", stepEndMs: steps[1]?.endMs }]);
});

test.for([
  ["on that machine", block("n1", "true") + block("workstation", "ssh n1 reboot") + block("n1", HAS_REBOOTED)],
  ["over ssh", block("workstation", "kept=1", "ssh n1 reboot", `ssh n1 ${HAS_REBOOTED}`, 'test -n "$kept"')],
  ["in the same ssh session", block("workstation", "ssh n1", "sudo -i", "reboot", HAS_REBOOTED, "hostname | grep n1")],
] as const)("waits after a reboot over ssh for a step %s", async ([, text], context) => {
  const { steps } = await execute(context, text);

  expect(steps.filter(({ exitCode }) => exitCode !== 0)).toEqual([]);
});

test("waits for the boot before it ends a runbook whose last step reboots", async (context) => {
  const { entries, isSuccess } = await execute(context, block("n1", "sudo -i", "reboot"));

  expect(isSuccess).toBe(true);
  expect(entries.slice(-2)).toMatchObject([{ kind: "reboot" }, { kind: "runbook", event: "ended" }]);
});

test("fails a step whose commands the reboot cuts off, even with mayFail", async (context) => {
  const text = block("n1 mayFail=true", "reboot && sleep 1000 && touch /srv/done", "true");

  const { isSuccess, steps } = await execute(context, text);

  expect(isSuccess).toBe(false);
  expect(steps).toMatchObject([{ status: "session-ended", isCutOff: true }, { status: "skipped" }]);
});

test("fails a step that exits its shell after an earlier reboot", async (context) => {
  const { isSuccess, steps } = await execute(context, block("n1", "reboot", "exit 0"));

  expect(isSuccess).toBe(false);
  expect(steps[1]).toMatchObject({ status: "session-ended" });
  expect(steps[1]).not.toHaveProperty("isCutOff");
});
