/** Pauses and shells on one real machine. debug.slow.test.ts has the terminal and the cluster. */
import { mkdirSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { runbookOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { runSecrets } from "../../core/index.ts";
import { RunFilter, type InterventionChoice } from "../../ledger/index.ts";
import { openProcessSubstrate, runStateFolder } from "../../sandbox/machine/index.ts";
import { STATE_FOLDER_VARIABLE } from "../../sandbox/machine/process/paths.ts";
import type { Runbook } from "../../runbook/index.ts";
import { Debugger } from "./debugger.ts";
import type { InterventionHandler } from "./pause.ts";
import { connectToRun, messagesOf, sendMessage, type FromShell, type ToShell } from "./shell-socket.ts";

function runbookWith(commands: readonly string[]): Runbook {
  return runbookOf(["```bash on=workstation", ...commands, "```"].join("\n"));
}

/** Returns each step's output, or its status if it did not succeed. */
async function debug(
  before: readonly string[],
  after: readonly string[],
  interventionHandler: InterventionHandler,
): Promise<string[]> {
  await using scratch = scratchRun();
  const { entries, recorder, run } = scratch;
  await using substrate = await openProcessSubstrate(scratch);
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: {} });
  const cluster = { nodes: [], workstation, roleEnvironment: () => ({ SURVIVOR_NAME: "n2" }) };

  vi.stubEnv(STATE_FOLDER_VARIABLE, run.evidenceDir);
  onTestFinished(() => void vi.unstubAllEnvs());
  mkdirSync(runStateFolder(run.runId), { recursive: true });

  const filter = new RunFilter({ secrets: runSecrets, hidesData: false });
  const reload = (): Runbook => runbookWith(after);
  await using session = new Debugger({
    run,
    ledger: recorder,
    filter,
    interventionHandler,
    reload,
    causeSoFar: async () => "",
  });

  const runbook = runbookWith(before);
  await session.executeWithPauses({ runbook, part: "recovery", variant: null, bindings: [], cluster, recorder, run });

  const steps = entries.filter((entry) => entry.kind === "step");
  return steps.map(({ exitCode, outputTail, status }) => (exitCode === 0 ? outputTail.trim() : status));
}

const FAILING = ["A=a; echo first", "exit 1", "echo last $A"];
const CORRECTED = ["echo added", "A=a; echo first", "echo fixed", "echo last $A"];

test.for<{ choice: InterventionChoice; after: string[]; outputs: string[] }>([
  { choice: "retry", after: CORRECTED, outputs: ["added", "fixed", "last a"] },
  { choice: "restart", after: CORRECTED, outputs: ["added", "first", "fixed", "last a"] },
  { choice: "skip", after: FAILING, outputs: ["last a"] },
  { choice: "stop", after: CORRECTED, outputs: ["skipped"] },
])("goes on with $outputs after $choice", async ({ after, choice, outputs }) => {
  expect(await debug(FAILING, after, async () => choice)).toEqual(["first", "session-ended", ...outputs]);
});

test("gives a shell the steps' variables and the terminal's size, and learns a typed secret", async () => {
  const input: readonly ToShell[] = [
    { kind: "resize", columns: 150, rows: 40 },
    { kind: "keys", text: 'API_TOKEN=typed-by-hand echo "$A $SURVIVOR_NAME $PWD $(stty size)"; exit\r' },
  ];
  let output = "";

  await debug(["cd /etc", ...FAILING], [], async ({ runId }) => {
    const socket = (await connectToRun(runId)) ?? expect.unreachable();
    sendMessage(socket, { kind: "open", machine: "workstation", term: "dumb", columns: 80, rows: 24 });

    for await (const { text } of messagesOf<FromShell>(socket)) {
      const isFirstPrompt = text.includes("#") && !output.includes("#");
      if (isFirstPrompt) input.forEach((message) => sendMessage(socket, message));
      output += text;
    }
    return "stop";
  });

  expect(output).toContain("a n2 /etc 40 150");
  expect(runSecrets.redact("typed-by-hand").text).not.toContain("typed-by-hand");
});
