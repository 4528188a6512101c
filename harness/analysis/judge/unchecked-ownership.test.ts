/** Judges runs that were recorded with several users, as if their machines had had only root. */
import { expect, test } from "vitest";
import { mapEntries, withEntries } from "../../../fixtures/builders/ledgers/edit.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import type { EntryOf, Ledger } from "../../ledger/index.ts";
import { judge } from "./index.ts";

const REMEDY = "the test machines cannot have users other than root. To enable them, run `usermod`";

function withOneUser(ledger: Ledger, state: Partial<EntryOf<"member-state">> = { aliasOfRoot: "etcd" }): Ledger {
  const { header, ...rest } = mapEntries(ledger, "member-state", (entry) => ({ ...entry, user: "root", ...state }));
  const absentCapabilities = [{ capability: "several-users", reason: REMEDY } as const];

  return { ...rest, header: { ...header, environment: { ...header.environment, absentCapabilities } } };
}

const restore = await readRecording("markdown.restore");
const withoutNewFiles = await readRecording("markdown.quota");

test("is inconclusive, and names the remedy, if a step restores into the data directory", () => {
  const { notes, outcome } = judge(withOneUser(restore));

  expect(judge(restore).outcome).toBe("passed");
  expect(outcome).toBe("inconclusive");
  expect(notes).toEqual([expect.stringContaining(REMEDY)]);
});

test("passes a restore if the member is meant to run as root, or an old ledger does not tell", () => {
  expect(judge(withOneUser(restore, {})).outcome).toBe("passed");
});

test.for(["markdown.quota", "markdown.replace"])(
  "passes %s, whose steps put nothing into the data directory",
  async (name) => {
    expect(judge(withOneUser(await readRecording(name))).outcome).toBe("passed");
  },
);

test("is inconclusive if a member had to create its data directory", () => {
  const ledger = mapEntries(withOneUser(withoutNewFiles), "member-state", (state) =>
    state.when === "start" && state.data !== null ? { ...state, data: { ...state.data, found: "missing" } } : state,
  );

  expect(judge(ledger).notes).toEqual([expect.stringContaining(REMEDY)]);
});

test("is inconclusive if the change log has a gap on a member", () => {
  const { atMs, node } = withoutNewFiles.entries.find((entry) => entry.kind === "member-state") ?? expect.unreachable();
  const gap = { kind: "change-gap", atMs, sinceMs: atMs, node, reason: "overflow", detail: "" } as const;

  expect(judge(withEntries(withOneUser(withoutNewFiles), [gap])).notes).toEqual([expect.stringContaining(REMEDY)]);
});

test.for([
  { mode: 0o600, noteCount: 1 },
  { mode: 0o644, noteCount: 0 },
])("has $noteCount notes if a step writes a member's key with the mode $mode", ({ mode, noteCount }) => {
  const { entries } = withoutNewFiles;
  const step = entries.find((entry) => entry.kind === "step" && entry.part === "recovery" && entry.node !== null);
  const { endMs, node, startMs } = step as EntryOf<"step"> & { node: string; startMs: number; endMs: number };
  const state = entries.find(
    (entry) => entry.kind === "member-state" && entry.node === node,
  ) as EntryOf<"member-state">;
  const { path } = state.tlsFiles.find(({ holds }) => holds === "key") ?? expect.unreachable();

  const after = { type: "file", owner: "root", group: "root", mode } as const;
  const write = { kind: "file-change", atMs: (startMs + endMs) / 2, node, path, change: "created", after } as const;

  expect(judge(withEntries(withOneUser(withoutNewFiles), [write])).notes).toHaveLength(noteCount);
});
