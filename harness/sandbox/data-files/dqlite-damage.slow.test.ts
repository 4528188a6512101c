/**
 * Compares what `inspect` says of a damaged folder with how dqlite starts on it (docs/reference/data-directories.md).
 * The member has closed segments, a snapshot and an open segment. All its writes were acknowledged.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { afterAll, expect, test, vi, type TestContext } from "vitest";
import { folderDisk } from "../machine/disk/open-disk.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { startProgram, type StartedProgram } from "../../../fixtures/helpers/live/started-program.ts";
import { openStoreFolder } from "./open-store-folder.ts";
import { damageStore, type StoreDamage } from "../../drill/fault/catalogue/dqlite/dqlite-damage.ts";
import { fakeCluster } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { inspectStore } from "./index.ts";

const root = mkdtempSync(join(tmpdir(), "drillbook-dqlite-damage-"));
afterAll(() => rmSync(root, { recursive: true }));

/** A loopback address that nothing else here uses. */
const HOST = "127.0.79.1";
const DB = `${HOST}:9001`;

/** Each start closes the segments that were open. A snapshot is taken after 1024 entries, within the third. */
const WRITES = [300, 300, 500, 60] as const;
/** Only a few values fit a page, so that a lost page shows. */
const valueOf = (key: number): string => `value ${key} ${"x".repeat(500)}`;
const ALL = WRITES.reduce((sum, count) => sum + count, 0);

function startNode(demo: string, folder: string, variables: Readonly<Record<string, string>> = {}): StartedProgram {
  return startProgram(demo, ["--api", `${HOST}:8001`, "--db", DB, "--dir", folder], variables);
}

async function answerOf(method: "GET" | "PUT", key: number): Promise<string | null> {
  const body = method === "PUT" ? { body: valueOf(key) } : {};
  const signal = AbortSignal.timeout(2000);
  return fetch(`http://${HOST}:8001/key${key}`, { method, signal, ...body }).then(
    async (answer) => answer.text(),
    () => null,
  );
}

let folder: Promise<string> | undefined;

/** Made by the first test that finds the program. */
async function storeOf(context: TestContext): Promise<{ demo: string; original: string }> {
  const { "dqlite-demo": demo = "" } = await programsOrSkip(context, "dqlite-demo");
  folder ??= writeFolder(demo);
  return { demo, original: await folder };
}

async function writeFolder(demo: string): Promise<string> {
  const original = join(root, "made");
  let key = 0;
  for (const count of WRITES) {
    await using node = startNode(demo, original);
    await vi.waitFor(async () => expect(await answerOf("PUT", key)).toBe("done"), { timeout: 20_000, interval: 20 });
    for (const end = key + count; key < end;) expect(await answerOf("PUT", ++key)).toBe("done");
    await node.kill();
  }
  return original;
}

type Start = "serves all" | "serves without the end" | "serves damaged data" | "does not start" | "hangs";

/** Longer than any successful start. */
const HANGS_AFTER_MS = 4000;

async function startOf(demo: string, copy: string, variables: Readonly<Record<string, string>> = {}): Promise<Start> {
  await using node = startNode(demo, copy, variables);
  const serves = vi.waitFor(async () => expect(await answerOf("GET", 1)).toBe(valueOf(1)), {
    timeout: HANGS_AFTER_MS,
    interval: 20,
  });

  const failure = await Promise.race([
    node.ended.then(() => "does not start" as const),
    serves.then(
      () => null,
      () => "hangs" as const,
    ),
  ]);

  if (failure !== null) return failure;

  // Sample the keys that the snapshot covers, and read all later ones.
  const keys = Array.from({ length: ALL }, (_, index) => index + 1).filter((key) => key > 1000 || key % 100 === 1);
  let lost = 0;
  for (const key of keys) {
    const answer = await answerOf("GET", key);
    if (answer === valueOf(key)) {
      if (lost > 0) return "serves damaged data";
    } else if (answer === NO_SUCH_KEY) {
      lost++;
    } else {
      // The read failed, or crashed the process.
      return "serves damaged data";
    }
  }

  return lost === 0 ? "serves all" : "serves without the end";
}

/** How Go's database/sql says that there is no such key. */
const NO_SUCH_KEY = "sql: no rows in result set\n";

type Verdict = "damage" | "cannot tell" | "nothing";

function verdictOf(path: string): Verdict {
  using view = openStoreFolder(path, path);
  const kinds = new Set(inspectStore(view, "dqlite").findings.map(({ kind }) => kind));
  if (kinds.has("damage")) return "damage";
  return kinds.has("cannot-tell") ? "cannot tell" : "nothing";
}

test.for<readonly [damage: StoreDamage | null, verdict: Verdict, start: Start]>([
  [null, "nothing", "serves all"],
  ["closed-segment-byte", "damage", "does not start"],
  ["closed-segment-truncated", "damage", "does not start"],
  // The snapshot covers what it held.
  ["closed-segment-missing", "cannot tell", "serves all"],
  // Auto-recovery: it is set aside, with all that come after it.
  ["last-closed-segment-byte", "damage", "serves without the end"],
  ["last-closed-segment-truncated", "damage", "does not start"],
  // dqlite gives the open segment's entries the indexes of the missing ones.
  ["last-closed-segment-missing", "nothing", "serves damaged data"],
  ["open-segment-byte", "damage", "serves without the end"],
  ["open-segment-truncated", "cannot tell", "does not start"],
  ["open-segment-missing", "nothing", "serves without the end"],
  ["snapshot-byte", "damage", "does not start"],
  ["snapshot-truncated", "damage", "hangs"],
  // The log still begins with entry 1.
  ["snapshot-missing", "nothing", "serves all"],
  ["metadata-missing", "cannot tell", "does not start"],
])("reports %s as '%s', and dqlite %s", async ([damage, verdict, start], context) => {
  const { demo, original } = await storeOf(context);
  const copy = await damagedCopy(original, damage);
  expect(verdictOf(join(copy, DB))).toBe(verdict);
  expect(await startOf(demo, copy)).toBe(start);
});

async function damagedCopy(original: string, damage: StoreDamage | null): Promise<string> {
  const copy = mkdtempSync(join(root, "copy-"));
  cpSync(original, copy, { recursive: true });
  const [node] = fakeCluster({ nodes: ["n1"], machine: { disk: folderDisk(copy) } }).nodes;
  if (node === undefined) throw new Error("no node");
  if (damage !== null) await damageStore(damage, { ...node, dataDir: `/${DB}` });
  return copy;
}

// Without auto-recovery, a corrupt last closed segment stops the start. A corrupt open one is still truncated.
test.for<readonly [damage: StoreDamage | null, start: Start]>([
  [null, "serves all"],
  ["last-closed-segment-byte", "does not start"],
  ["open-segment-byte", "serves without the end"],
])("starts dqlite without auto-recovery after %s: it %s", async ([damage, start], context) => {
  const library = join(root, "no-auto-recovery.so");
  const source = fileURLToPath(new URL("../../../fixtures/data/dqlite/no-auto-recovery.c", import.meta.url));
  try {
    await execa("cc", ["-shared", "-fPIC", "-o", library, source, "-ldl"]);
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") {
      context.skip("no C compiler (cc) in PATH");
    }
    throw error;
  }

  const { demo, original } = await storeOf(context);
  expect(await startOf(demo, await damagedCopy(original, damage), { LD_PRELOAD: library })).toBe(start);
});

interface Incident {
  readonly title: string;
  readonly damage?: StoreDamage;
  /** Changes the text of files, by name. */
  readonly edits: Readonly<Record<string, (text: string) => string>>;
}

const INCIDENTS: readonly Incident[] = [
  { title: "an empty cluster.yaml", edits: { "cluster.yaml": () => "" } },
  { title: "an empty info.yaml", edits: { "info.yaml": () => "" } },
  { title: "a changed address", edits: { "info.yaml": (text) => text.replace(HOST, "127.0.79.2") } },
  {
    title: "three truncated files",
    damage: "snapshot-truncated",
    edits: { "info.yaml": () => "", "cluster.yaml": () => "" },
  },
];

test.for(INCIDENTS)("reports damage for $title, on which dqlite fails", async ({ damage, edits }, context) => {
  const { demo, original } = await storeOf(context);
  const copy = await damagedCopy(original, damage ?? null);
  const dataDir = join(copy, DB);
  for (const [file, edit] of Object.entries(edits)) {
    writeFileSync(join(dataDir, file), edit(readFileSync(join(dataDir, file), "utf8")));
  }

  expect(verdictOf(dataDir)).toBe("damage");
  expect(await startOf(demo, copy)).not.toBe("serves all");
});
