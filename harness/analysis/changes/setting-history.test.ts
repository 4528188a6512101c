import { assert, expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { fileChange, fileState } from "../../../fixtures/builders/ledgers/file-entries.ts";
import { entriesOf, type EntryOf, type LedgerEntry } from "../../ledger/index.ts";
import { stepsThatSet, type MemberState, type MemberSettings } from "./index.ts";

const UNIT = "/etc/systemd/system/etcd.service";
const DROP_IN = `${UNIT}.d/override.conf`;
const SETTING = "unsafe-no-fsync";
const ON = { [SETTING]: "true" };

const healthy = healthyLedger();

function start(atMs: number, settingsByFile: Readonly<Record<string, MemberSettings>>): MemberState {
  const files = Object.entries(settingsByFile);

  return {
    kind: "member-state",
    atMs,
    when: "start",
    node: "n1",
    process: "etcd",
    startedAtMs: atMs,
    user: "etcd",
    settings: Object.fromEntries(files.flatMap(([, settings]) => Object.entries(settings))),
    ignoredSettings: {},
    settingFiles: files.map(([path, settings]) => ({ path, names: Object.keys(settings) })),
    tlsFiles: [],
    data: null,
  };
}

/** A step that changes a file. Line 3 runs at 3 ms. */
function edit(line: number, path: string, fields: Partial<EntryOf<"file-change">> = {}): readonly LedgerEntry[] {
  const [model] = entriesOf(healthy, "step");
  assert(model !== undefined);

  return [
    { ...model, part: "recovery", line, startMs: line, endMs: line },
    fileChange(line, { path, change: "rewritten", before: fileState(), ...fields }),
  ];
}

test.for([
  {
    culprit: "only the edit of the file that gives the setting",
    earlier: [start(0, { [UNIT]: {} }), edit(1, UNIT), edit(2, DROP_IN)],
    now: { [UNIT]: {}, [DROP_IN]: ON },
  },
  {
    culprit: "only the edit since the last start without the value",
    earlier: [edit(1, UNIT), start(1.5, { [UNIT]: {} }), edit(2, UNIT)],
    now: { [UNIT]: ON },
  },
  {
    culprit: "the first edit if a later one only respells the value",
    earlier: [start(0, { [UNIT]: {} }), edit(2, UNIT), start(3, { [UNIT]: { [SETTING]: "1" } }), edit(4, UNIT)],
    now: { [UNIT]: ON },
  },
  {
    culprit: "the edit of a file that is then moved into place",
    earlier: [start(0, { [UNIT]: {} }), edit(2, "/tmp/unit"), edit(3, UNIT, { change: "moved", from: "/tmp/unit" })],
    now: { [UNIT]: ON },
  },
  {
    culprit: "the removal of the folder that held the setting",
    earlier: [start(0, { [UNIT]: {}, [DROP_IN]: ON }), edit(1, UNIT), edit(2, `${UNIT}.d`, { change: "removed" })],
    now: { [UNIT]: {} },
  },
  {
    culprit: "the removal of a drop-in that overrode the value",
    earlier: [start(0, { [UNIT]: {}, [DROP_IN]: { [SETTING]: "false" } }), edit(2, DROP_IN, { change: "removed" })],
    now: { [UNIT]: ON },
  },
  {
    culprit: "a new drop-in that leaves the setting out",
    earlier: [start(0, { [UNIT]: ON }), edit(2, DROP_IN)],
    now: { [UNIT]: {}, [DROP_IN]: {} },
  },
])("blames $culprit", ({ earlier, now }) => {
  const lastStart = start(9, now);
  const ledger = { ...healthy, entries: [...earlier.flat(), lastStart] };
  const timeline = { injectedAtMs: 0, runbookStartedAtMs: 0, runbookEndedAtMs: null, steadyAgainSinceMs: null };

  expect(stepsThatSet({ ledger, nodes: ["n1"], timeline }, lastStart, SETTING)).toMatchObject([{ line: 2 }]);
});
