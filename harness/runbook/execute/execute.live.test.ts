/** Executes runbooks in real shells. */
import { randomUUID } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { seededRandom, systemClock, type RunContext } from "../../core/index.ts";
import type { LedgerEntry, StepEntry } from "../../ledger/index.ts";
import { openProcessSubstrate } from "../../sandbox/machine/index.ts";
import { executeRunbook } from "./execute.ts";
import { runbookOf } from "../../../fixtures/fakes/in-memory/runbook.ts";

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "drillbook-bash-"));
});
afterEach(async () => rm(folder, { recursive: true, force: true }));

/** Executes a runbook of steps on the workstation and gives their entries. */
async function execute(runbook: string, values?: object): Promise<readonly StepEntry[]> {
  const entries: LedgerEntry[] = [];
  const recorder = { record: (entry: LedgerEntry): void => void entries.push(entry), flush: (): void => undefined };
  const run: RunContext = {
    // The id names a cgroup, which a killed test leaves behind.
    runId: `follow-bash-${randomUUID()}`,
    clock: systemClock(),
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: join(folder, "work"),
    evidenceDir: join(folder, "evidence"),
  };

  await using substrate = await openProcessSubstrate({ run, recorder });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: {} });
  // The workstation is still booting, and systemd-tmpfiles may empty /tmp in the middle of a step.
  const variables = { SURVIVOR_NAME: "n2", TMPDIR: "/var/tmp" };
  const cluster = { nodes: [], workstation, roleEnvironment: () => variables };

  await executeRunbook({
    runbook: runbookOf(runbook, values),
    part: "recovery",
    variant: null,
    bindings: [],
    cluster,
    recorder,
    run,
  });
  return entries.filter((entry) => entry.kind === "step");
}

const step = (attributes: string, ...commands: readonly string[]): string =>
  ["```sh on=workstation " + attributes, ...commands, "```", ""].join("\n");

test("keeps the folder, variables and functions between steps", async () => {
  const entries = await execute(
    step("name=a", "cd /", "who=$SURVIVOR_NAME", 'tell() { echo "$who in $PWD"; }') + step("name=b", "tell"),
  );

  expect(entries).toMatchObject([
    ...Array.from({ length: 3 }, () => ({ id: "a", status: "ran", exitCode: 0 })),
    { id: "b", status: "ran", exitCode: 0, outputTail: "n2 in /\n", outputFile: "evidence/steps/04-line-7.txt" },
  ]);

  await expect(readFile(join(folder, "evidence/steps/04-line-7.txt"), "utf8")).resolves.toBe("n2 in /\n");
});

test("records a failing command's exit code, and skips the rest", async () => {
  const entries = await execute(step("name=a", "echo before", "(exit 7)", "echo after") + step("name=b", "echo never"));
  expect(entries).toMatchObject([
    { id: "a", line: 2, exitCode: 0, outputTail: "before\n" },
    { id: "a", line: 3, exitCode: 7 },
    { id: "a", line: 4, status: "skipped" },
    { id: "b", status: "skipped" },
  ]);
});

test("ends an endless loop at the step's timeout", async () => {
  const entries = await execute(
    step("name=a timeout=300ms", "until false; do sleep 0.05; done") + step("name=b", "echo never"),
  );

  expect(entries).toMatchObject([
    { id: "a", status: "timed-out", exitCode: null },
    { id: "b", status: "skipped" },
  ]);
});

test("fails a step that exits its shell, even with code 0", async () => {
  const entries = await execute(step("name=a", "true; exit 0") + step("name=b", "echo never"));
  expect(entries).toMatchObject([
    { id: "a", status: "session-ended", exitCode: null },
    { id: "b", status: "skipped" },
  ]);
});

test.each([
  ["su\nA=1\ntest $A = 1\nexit\ntest -z ${A-}", [0, 0, 0, 0, 0]],
  ["su\ncp /gone /tmp; echo copied\nls", [0, 1, null]],
  ["su stranger\nls", [1, null]],
  ["su\nsu stranger\nls", [0, 1, null]],
  ["[ -d /gone ] && mv /gone /tmp\nls /gone\nls", [0, 2, null]],
  ["false\ntest $? = 1", [0]],
])("records for %j the exit codes %j", async (commands, exitCodes) => {
  const entries = await execute(step("", commands));
  expect(entries.map(({ exitCode }) => exitCode)).toEqual(exitCodes);
});

test("blames the plan when a listed variable is not set", async () => {
  const entries = await execute(step("", "echo A=1 >a.env", "source ./a.env", "echo $A", "rm -rf $B/gone"));
  expect(entries.map(({ planLine }) => planLine)).toEqual([undefined, undefined, undefined, 3]);
  expect(entries[3]).toMatchObject({ exitCode: 127, outputTail: expect.stringMatching(/^\$B is not set.*\n$/) });
});

test.each([
  ["until it succeeds", "1m", "[ $((++tries)) = 2 ]", 0, 1],
  ["until its time is over", "1ms", "(sleep 0.01; exit 7)", 7, undefined],
  ["unless its program is missing", "1m", "(exit 127)", 127, undefined],
])("retries a check %s", async (_name, retry, command, exitCode, retries) => {
  const [entry] = await execute(step(`name=a readOnly=true retry=${retry}`, command));

  expect({ exitCode: entry?.exitCode, retries: entry?.retries }).toEqual({ exitCode, retries });
});

/** Saves what the first commands print, and gives it to the others as `<value>`. */
async function executeWithOutput(prints: string, ...uses: readonly string[]): Promise<readonly StepEntry[]> {
  return execute(step("name=a saveOutput=VALUE", prints) + step("name=b", ...uses), { "<value>": "$VALUE" });
}

test("passes a saved output through quotes, here-documents and nested shells", async () => {
  const entries = await executeWithOutput(
    "kept=1; echo Your key:; echo a.b/c+d=; echo warning >&2",
    "test $kept/<value> = 1/a.b/c+d=",
    `sh -c 'test "<value>" = a.b/c+d='`,
    "grep -Fx a.b/c+d= <<'END'\n<value>\nEND",
    "su",
    "test '<value>' = a.b/c+d=",
  );

  expect(entries.map(({ exitCode }) => exitCode)).toEqual([0, 0, 0, 0, 0, 0]);
  expect(entries[0]?.outputTail).toBe("warning\n[secret left out: saved output]\n");
});

test.each(["true", "set -x", "su", "set -x\nsu"])("redacts a saved output after %j", async (opening) => {
  const half = randomUUID();
  const prints = `${opening}\nv=${half}; echo $v$v >&2; seq 9000 >&2; echo $v$v`;
  const entries = await executeWithOutput(prints, "echo got <value>");
  const files = await Promise.all(
    entries.map(async ({ outputFile }) => readFile(join(folder, outputFile ?? ""), "utf8")),
  );

  expect(entries.at(-1)?.outputTail).toContain("got [secret left out");
  expect(JSON.stringify([entries, files])).not.toContain(half + half);
});

test.each([
  ["echo warning >&2", 1, "printed nothing on stdout"],
  ["echo '$(id)'", 1, "not one word"],
  [`echo "a';id;'"`, 1, "not one word"],
  ["echo a; rm $TMPDIR/.drillbook-*", 1, "could not be read"],
  ["seq 2", 1, "printed 2 values"],
  ["echo no quorum; (exit 7); echo never", 7, "no quorum"],
  ["false && echo never", 1, ""],
])("fails a step that saves the output of %j", async (prints, exitCode, message) => {
  expect(await executeWithOutput(prints, "echo <value>")).toMatchObject([
    { exitCode, outputTail: expect.stringContaining(message) },
    { status: "skipped" },
  ]);
});

test.each([
  ["echo rev: 12345678, ok", String.raw`rev: (\d+)`, 0, "got [secret left out"],
  ["echo a1 a2", String.raw`a\d`, 1, "matches 2 times"],
  ["echo b", "a", 1, "matches 0 times"],
  ["echo 'a;b'", "a.b", 1, "not one word"],
  [`echo ${"a".repeat(60)}b`, "(a+)+$", 1, "took too long"],
])("applies a pattern to the output of %j", async (prints, pattern, exitCode, message) => {
  const saveOutput = encodeURIComponent(pattern);
  const text = step(`name=a saveOutput=VALUE pattern=${saveOutput}`, prints) + step("name=b", "echo got <value>");
  const entries = await execute(text, { "<value>": "$VALUE" });

  expect(entries[0]?.exitCode).toBe(exitCode);
  expect(entries.map(({ outputTail }) => outputTail).join()).toContain(message);
});

test("fails a step whose value was not saved", async () => {
  const [entry] = await executeWithOutput("echo <value>", "true");
  expect(entry).toMatchObject({
    exitCode: 127,
    outputTail: "drillbook: no earlier step has saved $VALUE for this machine.\n",
  });
});
