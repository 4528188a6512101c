import { PassThrough } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { KUBERNETES_CHECK_IDS, type StepEntry } from "../../ledger/index.ts";
import type { ProgressEntry } from "../progress-entry.ts";
import { Progress } from "./progress.ts";
import type { OutputStream } from "./terminal.ts";

const HOSTILE = "x\u001b[2J\u001b]0;title\u0007\r\u202Ey";

const step = (id: string, line: number, change: Partial<StepEntry> = {}): StepEntry => ({
  kind: "step",
  part: "recovery",
  atMs: 900,
  id,
  line,
  command: `systemctl ${id} etcd`,
  role: "survivor",
  node: "n1",
  mutates: true,
  onlyIf: null,
  status: "ran",
  exitCode: 0,
  startMs: 500,
  endMs: 900,
  outputTail: "",
  outputBytes: 0,
  redactions: 0,
  outputFile: null,
  ...change,
});

function stream(live: boolean): { readonly stream: OutputStream; readonly text: () => string } {
  const through = new PassThrough();
  let text = "";
  through.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
  return { stream: Object.assign(through, { isTTY: live, columns: 120, rows: 40 }), text: () => text };
}

const DRILL: readonly ProgressEntry[] = [
  { kind: "phase", atMs: 0, phase: "provision" },
  { kind: "phase", atMs: 250, phase: "fault" },
  {
    kind: "fault",
    atMs: 260,
    event: "armed",
    fault: "majority-lost",
    targets: ["n2", "n3"],
    rationale: "one",
    blastRadius: ["the folder of n2"],
  },
  { kind: "phase", atMs: 500, phase: "runbook" },
  {
    kind: "runbook",
    part: "recovery",
    atMs: 500,
    event: "started",
    preparationSteps: 0,
    steps: 2,
  },
  step("stop", 12),
  step("start", 20, { exitCode: 3, startMs: 900, endMs: 2400, atMs: 2400 }),
  {
    kind: "runbook",
    part: "recovery",
    atMs: 2400,
    event: "ended",
    preparationSteps: 0,
    steps: 2,
  },
  { kind: "phase", atMs: 2500, phase: "teardown" },
  { kind: "end", atMs: 2600 },
];

async function shown(entries: readonly ProgressEntry[], live: boolean, isVerbose = false): Promise<string> {
  const output = stream(live);
  {
    using progress = new Progress(output.stream, { mode: live ? "live" : "lines", isVerbose });
    for (const entry of entries) progress.entry(entry);
  }
  return output.text();
}

/** What a terminal shows in the end: each line without what was drawn over. */
const screen = (text: string): string => text.replaceAll(/[^\n]*\r.\[K/g, "");

test("logs every phase and command with --verbose", async () => {
  expect((await shown(DRILL, false, true)).replaceAll(/^\d\d:\d\d:\d\d /gm, "T ").split("\n")).toEqual([
    "T Starting the cluster ...",
    "T Injecting the fault ...",
    "T   the folder of n2",
    "T Following the runbook ...",
    "T   ✓ stop (line 12)  400 ms",
    "T     ✓ line 12 on n1: systemctl stop etcd  400 ms",
    "T   ✗ start (line 20)  1.50 s",
    "T     ✗ line 20 on n1: systemctl start etcd  1.50 s, exit 3",
    "T Removing the cluster ...",
    "",
  ]);
});

test("prints one line for each step, and the commands of a failed one", async () => {
  const entries = DRILL.toSpliced(6, 0, step("stop", 13, { node: "n2", startMs: 900, endMs: 1000 }));
  expect(screen(await shown(entries, true)).split("\n")).toEqual([
    "• Starting the cluster  250 ms",
    "• Injecting the fault",
    "  majority-lost on n2, n3",
    "• Following the runbook",
    "  ✓ stop (line 12)  500 ms",
    "  ✗ start (line 20)  1.50 s",
    "    ✗ line 20 on n1: systemctl start etcd  1.50 s, exit 3",
    "",
  ]);
});

test("logs each of two parallel steps once", async () => {
  const entries = ["stop", "start", "stop", "start"].map((id) => step(id, 1, { parallel: 1 }));
  expect((await shown(entries, false)).match(/✓ \w+/g)).toEqual(["✓ stop", "✓ start"]);
});

test("logs one line for each top-level command of a script", async () => {
  const entries = [
    step("loop", 1, { number: 1, unit: 1 }),
    step("body", 2, { number: 2, unit: 1 }),
    step("start", 5, { number: 4, unit: 2 }),
    step("probe", 3, { number: 3, unit: 1, exitCode: 1, expect: "handled" }),
  ];
  expect((await shown(entries, false)).match(/✓ \w+/g)).toEqual(["✓ loop", "✓ start"]);
});

test.for([false, true])("prints nothing for skipped phases and steps (terminal: %s)", async (live) => {
  const text = await shown(
    [
      step("later", 30, { status: "skipped", node: null, exitCode: null, startMs: null, endMs: null }),
      { kind: "phase", atMs: 0, phase: "rejoin" },
      { kind: "old-data", atMs: 1, event: "none" } as ProgressEntry,
      { kind: "phase", atMs: 2, phase: "upgrade" },
      { kind: "upgrade", atMs: 3, skipReason: "not installed", members: [] },
      { kind: "end", atMs: 4 },
    ],
    live,
    true,
  );
  expect(screen(text)).toBe("");
});

const SERVICES = { kind: "services", store: "etcd", members: ["n1", "n2"], isApplicationDown: false } as const;
const AFTER_RUNBOOK = { kind: "phase", atMs: 0, phase: "convergence" } as const;
const APPLICATION_WAIT = { kind: "application-wait", atMs: 0, event: "begins" } as const;

function probe(node: string, ok: boolean): ProgressEntry {
  return { kind: "service-probe", atMs: 1, sentAtMs: 0, node, ok, reason: null };
}

test.for<[string, readonly ProgressEntry[], string]>([
  ["a member is down", [probe("n2", false)], "Waiting for etcd to be healthy · 1 of 2 members"],
  ["the store is dqlite", [{ ...SERVICES, store: "dqlite" }], "Waiting for dqlite to be healthy"],
  [
    "only the application is down, on a host without a member",
    [APPLICATION_WAIT, probe("db-1", false)],
    "Waiting for the application and its data · 2 of 2 members",
  ],
  ["both are down", [APPLICATION_WAIT, probe("n2", false)], "Waiting for etcd and the application"],
  [
    "the application is down after the reboots",
    [
      { kind: "phase", atMs: 1, phase: "rolling-restart" },
      { kind: "restart", atMs: 2, event: "all-restarted", node: null, detail: "" },
      { ...SERVICES, isApplicationDown: true },
    ],
    "Waiting for the application",
  ],
])("says what the drill waits for if %s", async ([, entries, status]) => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const output = stream(false);
  using progress = new Progress(output.stream, { mode: "lines" });

  for (const entry of [SERVICES, AFTER_RUNBOOK, probe("n1", true), probe("n2", true), ...entries]) {
    progress.entry(entry);
  }
  await vi.advanceTimersByTimeAsync(30_000);

  expect(output.text()).toContain(status);
});

test.for([
  ["lines", false, 70_000, "0 of 1 members accept writes · about 40 s left"],
  ["notes", true, 25_000, "1 of 1 members accept writes · 5 s longer than usual"],
  ["live", false, undefined, "0 of 1 members accept writes · 30 s since the start"],
] as const)(
  "shows the step, the members and the time in the status (%s)",
  async ([mode, ok, usualDurationMs, status]) => {
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
    onTestFinished(() => void vi.useRealTimers());
    const output = stream(mode === "live");
    using progress = new Progress(output.stream, { mode, usualDurationMs });
    for (const entry of DRILL.slice(0, 6)) progress.entry(entry);
    progress.entry({ kind: "step-started", id: "start", file: "docs/restore.md", line: 20, node: "n1" });
    progress.entry({ ...SERVICES, members: ["n1"] });
    progress.entry(probe("n1", ok));
    await vi.advanceTimersByTimeAsync(30_000);
    expect(output.text()).toContain(`start (restore.md:20) on n1 · ${status}`);
  },
);

test("shows a proven failure at once, and which checks are awaited", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const output = stream(false);
  using progress = new Progress(output.stream, { mode: "lines" });
  const attempt = { kind: "kubernetes-check", atMs: 2, sentAtMs: 1, problems: [] } as const;

  progress.entry({ ...SERVICES, store: "dqlite" });
  progress.entry({ kind: "phase", atMs: 0, phase: "convergence" });
  for (const check of KUBERNETES_CHECK_IDS) progress.entry({ ...attempt, check, holds: null });
  for (const check of KUBERNETES_CHECK_IDS.slice(2)) progress.entry({ ...attempt, check, holds: true });
  progress.entry({ kind: "failure-proven", atMs: 3, check: "revision-monotonic", graceMs: 30_000 });
  await vi.advanceTimersByTimeAsync(0);
  expect(output.text()).toContain(
    "✗ Revision rollback: dqlite's revision is lower than before the fault, so the check revision-monotonic fails. Waiting up to 30 s for the other checks.",
  );

  await vi.advanceTimersByTimeAsync(30_000);
  expect(output.text()).toContain("Waiting for new pods and Services");
});

test("says how long a wait may last, until the next phase", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const output = stream(false);
  using progress = new Progress(output.stream, { mode: "lines" });

  progress.entry({ kind: "phase", atMs: 0, phase: "convergence" });
  progress.entry({ kind: "waiting", atMs: 1, subject: "cluster", untilMs: 330_000 });
  await vi.advanceTimersByTimeAsync(30_000);
  progress.entry({ kind: "phase", atMs: 30_000, phase: "read-back" });
  await vi.advanceTimersByTimeAsync(30_000);

  expect(output.text().match(/waits up to [^·]*/g)).toEqual(["waits up to 5 min "]);
});

test("names a pod that is not ready while the drill waits after the reboot", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const output = stream(false);
  using progress = new Progress(output.stream, { mode: "lines" });
  const pods = [{ name: "kube-system/kube-proxy-x", state: "CrashLoopBackOff", message: "no permission" }];

  progress.entry({ kind: "phase", atMs: 0, phase: "convergence" });
  progress.entry({ kind: "phase", atMs: 1, phase: "rolling-restart" });
  progress.entry({ kind: "restart", atMs: 2, event: "all-restarted", node: null, detail: "" });
  progress.entry({ kind: "unready-pods", atMs: 3, pods });
  await vi.advanceTimersByTimeAsync(30_000);

  expect(output.text()).toContain("kube-system/kube-proxy-x is not ready (CrashLoopBackOff)");
});

const HOSTILE_DRILL: readonly ProgressEntry[] = [
  { kind: "phase", atMs: 0, phase: "runbook" },
  { kind: "role", part: "recovery", atMs: 1, role: HOSTILE, node: HOSTILE, reason: HOSTILE },
  { kind: "detection", atMs: 1, rule: HOSTILE },
  {
    kind: "fault",
    atMs: 1,
    event: "armed",
    fault: HOSTILE,
    targets: [HOSTILE],
    rationale: HOSTILE,
    blastRadius: [HOSTILE],
  },
  { kind: "restart", atMs: 1, event: "failed", node: HOSTILE, detail: HOSTILE },
  { kind: "run-error", atMs: 1, outcome: "broken", phase: HOSTILE, message: HOSTILE },
  step(HOSTILE, 1, { node: HOSTILE }),
];

test("escapes control characters in a log", async () => {
  const text = await shown(HOSTILE_DRILL, false, true);
  expect(text).toContain("\\u{1b}[2J");
  expect(text.replaceAll("\n", "")).not.toMatch(/[\p{Cc}\p{Cf}]/u);
});

test("escapes foreign control sequences in a terminal", async () => {
  const text = await shown(HOSTILE_DRILL, true, true);
  expect(text).not.toContain("\u001b[2J\u001b]0;title");
  expect(text).not.toContain("\u202e");
});

test("escapes notes, but keeps their line breaks", async () => {
  const output = stream(false);
  using progress = new Progress(output.stream, { mode: "lines" });
  progress.note(`one\n${HOSTILE}`);
  expect(output.text().split("\n")[0]).toBe("one");
  expect(output.text().replaceAll("\n", "")).not.toMatch(/[\p{Cc}\p{Cf}]/u);
});

test.for([false, true])("shows no failure for a background job without an exit code (verbose: %s)", (isVerbose) => {
  const output = stream(false);
  const progress = new Progress(output.stream, { mode: "lines", isVerbose });

  progress.entry(step("stop", 3, { exitCode: null, expect: "handled" }));
  progress[Symbol.dispose]();

  expect(output.text()).toContain("✓ stop");
  expect(output.text()).not.toContain("tolerated");
});

test("uses the user's host names once their roles have machines", async () => {
  const entries: readonly ProgressEntry[] = [
    { kind: "hosts", hosts: [{ name: "etcd-a", machine: "survivor" }] },
    { kind: "role", atMs: 0, part: "recovery", role: "survivor", node: "n1", reason: "it answers" },
    step("copy", 7, { command: "ssh n1 true", exitCode: 1 }),
  ];

  expect(await shown(entries, false)).toContain("line 7 on etcd-a: ssh n1 true");
});
