import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { seededRandom, type RunContext } from "../../core/index.ts";
import { manualClock, type ManualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { LedgerEntry, StepEntry } from "../../ledger/index.ts";
import type { RunBlockOptions, BlockResult, NodeDriver, ShellSession } from "../../sandbox/machine/index.ts";
import { fakeCluster } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import type { RoleBinding } from "../../sandbox/store/index.ts";
import { executeRunbook, type ExecuteOptions, type Target } from "../index.ts";
import { runbookOf } from "../../../fixtures/fakes/in-memory/runbook.ts";

/** Decides how a fake shell answers a block. */
type Script = (block: string, options: RunBlockOptions) => BlockResult | Promise<BlockResult>;

const RAN: BlockResult = { status: "ran", exitCode: 0 };

let evidenceDir: string;
let log: string[];
let entries: LedgerEntry[];
let clock: ManualClock;
let interrupt: AbortController;

beforeEach(async () => {
  evidenceDir = await mkdtemp(join(tmpdir(), "drillbook-follow-"));
  log = [];
  entries = [];
  clock = manualClock();
  interrupt = new AbortController();
});
afterEach(async () => rm(evidenceDir, { recursive: true }));

/** A machine that throws if it is used for anything but a shell. */
function fakeMachine(name: string, script: Script): NodeDriver {
  const shells = {
    name,
    environment: {},
    lastShutdown: async () => undefined,
    openSession: async (environment: Readonly<Record<string, string>>): Promise<ShellSession> => {
      log.push(`open ${name} ${JSON.stringify(environment)}`);
      return Promise.resolve({
        run: async (block, blockOptions) => {
          log.push(`${name}: ${block} (${blockOptions.timeoutMs} ms)`);
          return script(block, blockOptions);
        },
        [Symbol.asyncDispose]: async () => void log.push(`close ${name}`),
      });
    },
  };
  return new Proxy(shells, {
    get: (own, key) => {
      if (key in own) return own[key as keyof typeof own];
      throw new Error(`the follower must not touch ${String(key)} of ${name}`);
    },
  }) as unknown as NodeDriver;
}

const BINDINGS: readonly RoleBinding[] = [
  { role: "survivor", node: "n2", reason: "it answers" },
  { role: "replacement-1", node: "n1", reason: "it does not answer" },
  { role: "freshest", node: "n2", reason: "it has the highest revision" },
  { role: "nobody", node: null, reason: "two fit" },
];

function options(fences: readonly string[], script: Script, changes: Partial<ExecuteOptions> = {}): ExecuteOptions {
  const text = fences.map((fence, index) => `\`\`\`sh ${fence}\ncommand ${index + 1}\n\`\`\`\n`).join("\n");
  const run: RunContext = {
    runId: "run",
    clock,
    random: seededRandom(1),
    signal: interrupt.signal,
    workDir: evidenceDir,
    evidenceDir,
  };

  const { nodes } = fakeCluster({ nodes: ["n1", "n2", "n3"] });
  return {
    runbook: runbookOf(text),
    part: "recovery",
    variant: null,
    bindings: BINDINGS,
    cluster: {
      nodes: nodes.map((node) => ({ ...node, machine: fakeMachine(node.name, script) })),
      workstation: fakeMachine("the operator's own machine", script),
      roleEnvironment: (bindings) =>
        Object.fromEntries(
          bindings.filter(({ node, role }) => role !== node).map(({ role, node: name }) => [role, name ?? ""]),
        ),
    },
    recorder: { record: (entry) => void entries.push(entry), flush: () => undefined },
    run,
    ...changes,
  };
}

function steps(): readonly StepEntry[] {
  return entries.filter((entry) => entry.kind === "step");
}

const ROLE_ENVIRONMENT = '{"survivor":"n2","replacement-1":"n1","freshest":"n2","nobody":""}';

test("runs steps in order on their roles' machines, with one shell per machine", async () => {
  await executeRunbook(
    options(
      [
        "name=a on=survivor timeout=5s",
        "name=b on=replacement-1",
        "name=c on=freshest readOnly=true",
        "name=d on=workstation",
      ],
      () => RAN,
    ),
  );

  expect(log).toEqual([
    `open n2 ${ROLE_ENVIRONMENT}`,
    "n2: command 1 (5000 ms)",
    `open n1 ${ROLE_ENVIRONMENT}`,
    "n1: command 2 (60000 ms)",
    "n2: command 3 (60000 ms)",
    `open the operator's own machine ${ROLE_ENVIRONMENT}`,
    "the operator's own machine: command 4 (60000 ms)",
    "close the operator's own machine",
    "close n1",
    "close n2",
  ]);

  expect(entries.map((entry) => entry.kind)).toEqual(["runbook", "step", "step", "step", "step", "runbook"]);
  expect(entries[0]).toEqual({
    kind: "runbook",
    part: "recovery",
    atMs: 0,
    event: "started",
    preparationSteps: 0,
    steps: 4,
  });

  expect(entries.at(-1)).toMatchObject({
    kind: "runbook",
    part: "recovery",
    event: "ended",
    preparationSteps: 0,
    steps: 4,
  });

  expect(steps().map(({ id, role, node, mutates }) => [id, role, node, mutates])).toEqual([
    ["a", "survivor", "n2", true],
    ["b", "replacement-1", "n1", true],
    ["c", "freshest", "n2", false],
    ["d", "workstation", "workstation", true],
  ]);
});

test("records a step's line, times and output", async () => {
  await executeRunbook(
    options(["name=look on=survivor"], async (_block, { output }) => {
      await clock.advance(5);
      output(Buffer.from("one\n"));
      output(Buffer.from("two\n"));
      await clock.advance(7);
      return RAN;
    }),
  );

  expect(steps()).toEqual([
    {
      kind: "step",
      part: "recovery",
      atMs: 12,
      id: "look",
      line: 2,
      command: "command 1",
      written: "command 1",
      commandIndexes: [0],
      role: "survivor",
      node: "n2",
      mutates: true,
      onlyIf: null,
      status: "ran",
      exitCode: 0,
      startMs: 0,
      endMs: 12,
      outputTail: "one\ntwo\n",
      outputBytes: 8,
      redactions: 0,
      outputFile: expect.stringMatching(/^drillbook-follow-\w+\/steps\/01-line-2\.txt$/),
    },
  ]);

  await expect(readFile(join(evidenceDir, "steps/01-line-2.txt"), "utf8")).resolves.toBe("one\ntwo\n");
});

describe("with steps for several variants", () => {
  const runbook = ["name=a on=survivor", "name=b on=survivor if=order:up", "name=c on=nobody if=order:down|sideways"];

  test("records the steps of other variants as not chosen, and goes on", async () => {
    const fences = [...runbook, "name=d on=survivor"];
    expect(await executeRunbook(options(fences, () => RAN, { variant: { order: "up" } }))).toBe(true);
    expect(steps()).toMatchObject([
      { id: "a", status: "ran", onlyIf: null },
      { id: "b", status: "ran", onlyIf: { choice: "order", values: ["up"] } },
      {
        id: "c",
        status: "not-chosen",
        onlyIf: { choice: "order", values: ["down", "sideways"] },
        node: null,
        startMs: null,
      },
      { id: "d", status: "ran" },
    ]);

    expect(log.filter((line) => line.includes("command"))).toHaveLength(3);
  });

  test("records the steps of other variants as not chosen after a failure", async () => {
    const failing = (block: string): BlockResult => (block === "command 1" ? { status: "ran", exitCode: 1 } : RAN);
    await executeRunbook(options(runbook, failing, { variant: { order: "up" } }));
    expect(steps().map(({ status }) => status)).toEqual(["ran", "skipped", "not-chosen"]);
  });

  test("runs no conditional step without a variant", async () => {
    await executeRunbook(options(runbook, () => RAN));
    expect(steps().map(({ status }) => status)).toEqual(["ran", "not-chosen", "not-chosen"]);
  });
});

describe("when a step cannot succeed", () => {
  const SKIPPED = {
    node: null,
    status: "skipped",
    exitCode: null,
    startMs: null,
    endMs: null,
    outputTail: "",
    outputBytes: 0,
    redactions: 0,
    outputFile: null,
  };

  test.each<BlockResult>([
    { status: "ran", exitCode: 1 },
    { status: "ran", exitCode: null },
    { status: "timed-out", exitCode: null },
    { status: "session-ended", exitCode: null },
  ])("skips the remaining steps after %j", async (failure) => {
    const fences = ["name=a on=survivor", "name=b on=survivor", "name=c on=replacement-1"];
    await executeRunbook(options(fences, (block) => (block === "command 2" ? failure : RAN)));
    expect(steps()).toMatchObject([
      { id: "a", status: "ran", exitCode: 0 },
      { id: "b", node: "n2", ...failure },
      { id: "c", ...SKIPPED },
    ]);

    expect(log.filter((line) => line.includes("command"))).toHaveLength(2);
    expect(entries.at(-1)).toMatchObject({ kind: "runbook", part: "recovery", event: "ended" });
    expect(log.at(-1)).toBe("close n2");
  });

  test.each(["nobody", "unheard-of"])("skips a step whose role %s has no node", async (role) => {
    await executeRunbook(options(["name=a on=survivor", `name=b on=${role}`, "name=c on=survivor"], () => RAN));
    expect(steps()).toMatchObject([
      { id: "a", status: "ran" },
      { id: "b", role, ...SKIPPED },
      { id: "c", ...SKIPPED },
    ]);
  });

  test("skips a step whose role is bound to two nodes", async () => {
    const bindings = [...BINDINGS, { role: "survivor", node: "n3", reason: "it answers too" }];
    await executeRunbook(options(["name=a on=survivor"], () => RAN, { bindings }));
    expect(steps()).toMatchObject([{ id: "a", ...SKIPPED }]);
    expect(log).toEqual([]);
  });
});

test.each([
  ["mayFail=true", [true, true, false]],
  ["expect=failure", [false, true, false]],
])("goes on with %s after the exit codes 0, 1 and 127: %j", async (field, goesOn) => {
  const results = [];
  for (const exitCode of [0, 1, 127]) {
    results.push(await executeRunbook(options([`on=survivor ${field}`], () => ({ status: "ran", exitCode }))));
  }
  expect(results).toEqual(goesOn);
});

describe.each(["mayFail=true", "expect=failure"])("with %s", (field) => {
  const executeWith = async (result: BlockResult): Promise<boolean> =>
    executeRunbook(options([`on=survivor ${field}`], () => result));

  test.each([125, 128, 193, 254, 255])("goes on after the program's own exit code %i", async (exitCode) => {
    expect(await executeWith({ status: "ran", exitCode })).toBe(true);
  });

  test.each([126, 127, 129, 137, 143, 192])("stops after the shell's exit code %i", async (exitCode) => {
    expect(await executeWith({ status: "ran", exitCode })).toBe(false);
  });

  test("stops after a timeout", async () => {
    expect(await executeWith({ status: "timed-out", exitCode: null })).toBe(false);
  });
});

describe("when the first command fails before any change", () => {
  test("stops, and records the entry that would allow the failure", async () => {
    await executeRunbook(options(["on=n1", "on=n1"], () => ({ status: "ran", exitCode: 1 })));

    expect(steps()).toMatchObject([
      { exitCode: 1, mayFailEdit: { entry: "{ block: command 1, on: n1, mayFail: true }", isDiagnostic: false } },
      { status: "skipped" },
    ]);
  });

  test.for<[string, string, BlockResult]>([
    ["its program is misspelt", "on=n1", { status: "ran", exitCode: 127 }],
    ["it times out", "on=n1", { status: "timed-out", exitCode: null }],
    ["the plan expects a success", "on=n1 expect=success", { status: "ran", exitCode: 1 }],
  ])("records no such entry if %s", async ([, fence, result]) => {
    expect(await executeRunbook(options([fence, "on=n1"], () => result))).toBe(false);
    expect(steps()[0]).not.toHaveProperty("mayFailEdit");
  });
});

test("fails if a start that has waited for a quorum fails in the end", async () => {
  const isFirstWaiting = Promise.withResolvers<boolean>();
  const secondStart = Promise.withResolvers<BlockResult>();
  // If the wait were reported before n1's command has started, n3 could overtake it.
  const quorum = { watchBlock: () => async () => isFirstWaiting.promise };
  const script: Script = async () => {
    isFirstWaiting.resolve(true);
    if (!log.some((line) => line.startsWith("n3: "))) return secondStart.promise;

    secondStart.resolve({ status: "ran", exitCode: 1 });
    return RAN;
  };

  expect(await executeRunbook(options(["on=n1,n3", "on=n2"], script, { quorum }))).toBe(false);
  expect(steps().find(({ node }) => node === "n1")).toMatchObject({ exitCode: 1, waitingSinceMs: 0 });
  expect(steps().at(-1)?.status).toBe("skipped");
});

test.for(["on=n1,n3", "on=n1,n3 parallel=machines"])(
  "cancels a start that waits for a quorum once another has failed (%s)",
  async (fence) => {
    const quorum = { watchBlock: () => async () => true };
    let startCount = 0;
    const script: Script = async (_block, { signal }) => {
      startCount++;
      if (startCount === 2) return { status: "ran", exitCode: 1 };

      await once(signal, "abort");
      throw signal.reason;
    };

    expect(await executeRunbook(options([fence, "on=n2"], script, { quorum }))).toBe(false);
    expect(steps()).toMatchObject([{ exitCode: 1 }, { status: "cancelled" }, { status: "skipped" }]);
  },
);

test.for([
  {
    condition: "nothing else runs",
    jobPids: [],
    ending: { status: "cancelled", hopelessBecause: "different-clusters" },
  },
  { condition: "a background job runs", jobPids: [7], ending: { status: "ran" } },
])("decides whether to cancel a hopeless start if $condition", async ({ ending, jobPids }) => {
  // The fake machine has no processes, so a poll would end the job.
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());

  const runbook = runbookOf("```sh on=n1\nrepair\nsystemctl start etcd\n```\n");
  const quorum = { watchBlock: () => async () => false, isStartHopeless: async () => true };
  const script: Script = async (block, { onJobs, signal }) => {
    if (block === "repair") onJobs?.(jobPids);
    else for (let second = 0; second < 3; second++) await clock.advance(1000);

    signal.throwIfAborted();
    return RAN;
  };

  await executeRunbook(options([], script, { quorum, runbook }));
  expect(steps()).toMatchObject([{ exitCode: 0 }, ending]);
});

test("lets a parallel step end after a failure if it does not wait for a quorum", async () => {
  const decision = Promise.withResolvers<void>();
  const isWaiting = async (): Promise<boolean> => {
    setImmediate(decision.resolve);
    return false;
  };

  let startCount = 0;
  const script: Script = async (_block, { signal }) => {
    startCount++;
    if (startCount === 2) return { status: "ran", exitCode: 1 };

    await decision.promise;
    signal.throwIfAborted();
    return RAN;
  };

  await executeRunbook(options(["on=n1,n3 parallel=machines"], script, { quorum: { watchBlock: () => isWaiting } }));
  expect(steps()).toMatchObject([{ exitCode: 1 }, { exitCode: 0 }]);
});

test("starts parallel steps together, and the next step after them", async () => {
  const bothStarted = Promise.withResolvers<BlockResult>();
  const script: Script = async () => {
    if (log.filter((line) => line.includes("command 1")).length === 2) bothStarted.resolve(RAN);
    return bothStarted.promise;
  };

  expect(await executeRunbook(options(["on=n1,n3 parallel=machines", "on=n2"], script))).toBe(true);
  expect(steps().map(({ parallel }) => parallel)).toEqual([1, 1, undefined]);
});

describe("when the run is interrupted", () => {
  const reason = new Error("told to end");
  const fences = ["name=a on=survivor", "name=b on=survivor"];

  test("records the interruption, but not the running step or the runbook's end", async () => {
    const execution = executeRunbook(
      options(fences, (_block, { signal }) => {
        interrupt.abort(reason);
        expect(signal.aborted).toBe(true);
        return { status: "timed-out", exitCode: null };
      }),
    );

    await expect(execution).rejects.toBe(reason);
    expect(entries).toMatchObject([
      { kind: "runbook", event: "started" },
      { kind: "run-error", outcome: "interrupted", message: expect.stringMatching(/^stopped at .*:\d+ on n2$/) },
    ]);

    expect(log.at(-1)).toBe("close n2");
  });

  test("records a step that has finished, and starts no other", async () => {
    const execution = executeRunbook(
      options(fences, () => {
        interrupt.abort(reason);
        return RAN;
      }),
    );

    await expect(execution).rejects.toBe(reason);
    expect(steps().map((step) => step.id)).toEqual(["a"]);
    expect(log.filter((line) => line.includes("command"))).toHaveLength(1);
  });
});

test("records a run error and goes on when the output file cannot be written", async () => {
  await writeFile(join(evidenceDir, "steps"), "a file where the folder must be");
  await executeRunbook(
    options(["name=a on=survivor", "name=b on=survivor"], (_block, { output }) => {
      output(Buffer.from("text"));
      return RAN;
    }),
  );

  expect(entries.map((entry) => entry.kind)).toEqual(["runbook", "run-error", "step", "run-error", "step", "runbook"]);
  expect(entries[1]).toMatchObject({ kind: "run-error", outcome: "broken", phase: "runbook" });
  expect(steps()[0]).toMatchObject({ status: "ran", outputTail: "text", outputBytes: 4, outputFile: null });
});

test("executes one part at a time, and records the step counts of both", async () => {
  const fences = ["name=save on=workstation before=true", "name=restore on=survivor", "name=look on=survivor"];
  expect(await executeRunbook(options(fences, () => RAN, { part: "preparation" }))).toBe(true);
  expect(await executeRunbook(options(fences, () => RAN, { part: "recovery" }))).toBe(true);
  expect(steps().map(({ id, part, outputFile }) => [id, part, outputFile?.replace(/.*\//, "")])).toEqual([
    ["save", "preparation", "01-line-2.txt"],
    ["restore", "recovery", "02-line-6.txt"],
    ["look", "recovery", "03-line-10.txt"],
  ]);
  const runbookEntries = entries.filter((entry) => entry.kind === "runbook");
  expect(runbookEntries.map(({ part, event }) => [part, event])).toEqual([
    ["preparation", "started"],
    ["preparation", "ended"],
    ["recovery", "started"],
    ["recovery", "ended"],
  ]);
  for (const entry of runbookEntries) expect(entry).toMatchObject({ preparationSteps: 1, steps: 2 });
});

test("returns false when a step fails or has no machine", async () => {
  expect(await executeRunbook(options(["name=a on=survivor"], () => ({ status: "ran", exitCode: 1 })))).toBe(false);
  expect(await executeRunbook(options(["name=a on=nobody"], () => RAN))).toBe(false);
});

describe("with a namesCluster step", () => {
  const fences = ["name=find on=workstation namesCluster=true", "name=look on=workstation", "name=stop on=survivor"];
  const printing =
    (text: string): Script =>
    (_block, { output }) => {
      output(Buffer.from(text));
      return RAN;
    };

  test("goes on with the named cluster's roles, in new shells", async () => {
    const { cluster } = options([], () => RAN);
    const findCluster = async (name: string): Promise<Target | null> => {
      log.push(`point at ${name}`);
      return Promise.resolve({ cluster, bindings: [{ role: "survivor", node: "n3", reason: "it answers there" }] });
    };

    expect(
      await executeRunbook(options(fences, printing("all looked at\nevents\n"), { bindings: [], findCluster })),
    ).toBe(true);

    expect(log).toEqual([
      "open the operator's own machine {}",
      "the operator's own machine: command 1 (60000 ms)",
      "point at events",
      "close the operator's own machine",
      'open the operator\'s own machine {"survivor":"n3"}',
      "the operator's own machine: command 2 (60000 ms)",
      'open n3 {"survivor":"n3"}',
      "n3: command 3 (60000 ms)",
      "close n3",
      "close the operator's own machine",
    ]);
  });

  test.each([
    ["there is none of that name", async () => Promise.resolve(null)],
    ["there is one cluster only", undefined],
  ])("skips the remaining steps when %s", async (_why, findCluster) => {
    const given = findCluster === undefined ? {} : { findCluster };
    expect(await executeRunbook(options(fences, printing("elsewhere\n"), given))).toBe(false);
    expect(steps().map(({ status }) => status)).toEqual(["ran", "skipped", "skipped"]);
  });

  test("looks up no cluster when the step fails", async () => {
    const findCluster = async (): Promise<never> => Promise.reject(new Error("nobody may ask"));
    expect(await executeRunbook(options(fences, () => ({ status: "ran", exitCode: 1 }), { findCluster }))).toBe(false);
  });
});
