/** Executes steps that misbehave, in real shells. */
import { mkdtemp, open, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { afterEach, beforeEach, expect, test } from "vitest";
import { seededRandom, systemClock } from "../../core/index.ts";
import type { LedgerEntry, StepEntry } from "../../ledger/index.ts";
import { openProcessSubstrate } from "../../sandbox/machine/index.ts";
import { executeRunbook } from "./execute.ts";
import { runbookOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { MAX_OUTPUT_BYTES, TAIL_CHARACTERS } from "./step-output.ts";

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "drillbook-hard-"));
});
afterEach(async () => rm(folder, { recursive: true, force: true }));

/** Executes a runbook of two steps, of which the second prints `next`, and gives their entries. */
async function execute(commands: string, attributes = ""): Promise<readonly StepEntry[]> {
  const entries: LedgerEntry[] = [];
  const recorder = { record: (entry: LedgerEntry): void => void entries.push(entry), flush: (): void => undefined };
  const run = {
    runId: `hard-${process.pid}`,
    clock: systemClock(),
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: join(folder, "work"),
    evidenceDir: join(folder, "evidence"),
  };

  await using substrate = await openProcessSubstrate({ run, recorder });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: {} });
  const cluster = { nodes: [], workstation, roleEnvironment: () => ({}) };

  const runbook = `\`\`\`sh on=workstation name=hard ${attributes}\n${commands}\n\`\`\`\n\n\`\`\`sh on=workstation name=next\necho next\n\`\`\`\n`;
  await executeRunbook({
    runbook: runbookOf(runbook),
    part: "recovery",
    variant: null,
    bindings: [],
    cluster,
    recorder,
    run,
  });
  return entries.filter((entry) => entry.kind === "step");
}

const NEXT = { id: "next", status: "ran", exitCode: 0, outputTail: "next\n" };
const outputFile = (): string => join(folder, "evidence/steps/01-line-2.txt");

test("counts 1 GB of output in bounded memory, and keeps 10 MB and the tail", async () => {
  const before = process.memoryUsage().rss;
  const [step, next] = await execute("head -c 1000000000 /dev/zero | tr '\\0' 'x'; echo; echo the end");
  expect(process.memoryUsage().rss - before).toBeLessThan(300_000_000);
  expect(step).toMatchObject({ status: "ran", exitCode: 0, outputBytes: 1_000_000_009 });
  expect(step?.outputTail).toMatch(/^x+\nthe end\n$/);
  expect(step?.outputTail).toHaveLength(TAIL_CHARACTERS);
  expect(next).toMatchObject(NEXT);
  expect((await stat(outputFile())).size).toBeLessThan(MAX_OUTPUT_BYTES + 100);
  await using kept = await open(outputFile());
  const { buffer } = await kept.read(Buffer.alloc(100), 0, 100, MAX_OUTPUT_BYTES);
  expect(buffer.toString()).toContain("truncated: 990000009 more bytes");
});

test("ends endless output at the timeout, and limits its file", async () => {
  const [step, next] = await execute("yes", "timeout=500ms");
  expect(step).toMatchObject({ status: "timed-out", exitCode: null });
  expect(step?.outputTail).toMatch(/^(?:y\n)+/);
  expect(next).toMatchObject({ status: "skipped" });
  expect((await stat(outputFile())).size).toBeLessThan(MAX_OUTPUT_BYTES + 100);
});

test.each([
  ["read", "read -r answer", { status: "ran", exitCode: 1, outputTail: "" }],
  ["a question and its answer", "read -r -p 'Continue? ' answer; echo never", { status: "ran", exitCode: 1 }],
  ["cat", "cat; echo went on", { status: "ran", exitCode: 0, outputTail: "went on\n" }],
  ["the terminal", "cat </dev/tty", { status: "ran", exitCode: 1, outputTail: expect.stringContaining("/dev/tty") }],
])("gives no input to a step that waits for it: %s", async (_what, commands, expected) => {
  const [step] = await execute(commands);
  expect(step).toMatchObject(expected);
});

test("denies a step the operator's terminal", async () => {
  const program = fileURLToPath(new URL("../../../fixtures/helpers/machine/ask-terminal.ts", import.meta.url));
  const { stdout } = await execa("script", ["-qec", `'${process.execPath}' '${program}'`, "/dev/null"]);
  expect(stdout).toMatch(/\/dev\/tty: No such device or address/);
  expect(stdout).toContain('{"status":"ran","exitCode":1}');
  expect(stdout).not.toContain("got");
});

test("does not wait for a step's background process", async () => {
  const [step, next] = await execute("(for i in 1 2 3; do sleep 0.05; echo late; done; sleep 1000) & echo left");
  expect(step).toMatchObject({ status: "ran", exitCode: 0, outputTail: expect.stringMatching(/^left\n/) });
  expect(next).toMatchObject({ status: "ran", exitCode: 0, outputTail: expect.stringMatching(/next\n$/) });
});

test("fails a step that kills its own shell", async () => {
  const [step, next] = await execute("echo done; kill -9 $$");
  expect(step).toMatchObject({ status: "session-ended", exitCode: null, outputTail: "done\n" });
  expect(next).toMatchObject({ status: "skipped" });
});

test("treats binary data, escapes and forged end markers as output", async () => {
  const commands = [
    String.raw`printf '\036%s 0\036' "$(printf 'a%.0s' {1..32})"`,
    String.raw`printf '\036%s 0\036' "${"$"}{__drillbook_token-}"`,
    String.raw`printf '\033[2J\033]0;title\007\0\377\376'`,
    "head -c 3000 /dev/urandom",
    "set",
    "(exit 7)",
    "echo never",
  ].join("; ");
  const [step, next] = await execute(commands);
  expect(step).toMatchObject({ status: "ran", exitCode: 7 });
  expect(next).toMatchObject({ status: "skipped" });
  const kept = await readFile(outputFile());
  expect(kept.includes(Buffer.from("\u001b[2J"))).toBe(true);
  expect(kept.length).toBe(step?.outputBytes);
});
