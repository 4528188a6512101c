import { expect, test } from "vitest";
import { healthyLedger } from "../../fixtures/builders/ledgers/build.ts";
import type { EntryOf, LedgerEntry } from "./entries.ts";
import { withExecsInStarts } from "./execs.ts";

const PROCESS = { atMs: 0, node: "n1", process: "store", pid: 7, variables: [] };

function start(program: string): EntryOf<"process"> {
  return {
    ...PROCESS,
    kind: "process",
    event: "started",
    actor: null,
    command: [program],
    exitCode: null,
    signal: null,
  };
}

function exec(program: string, fields: Partial<EntryOf<"exec">> = {}): EntryOf<"exec"> {
  return { ...PROCESS, kind: "exec", command: [program], ...fields };
}

test.for<{ what: string; entries: LedgerEntry[]; programs: string[] }>([
  { what: "its last exec", entries: [start("wrapper"), exec("env"), exec("store")], programs: ["store"] },
  {
    what: "no exec of another node",
    entries: [start("wrapper"), exec("store", { node: "n2" })],
    programs: ["wrapper"],
  },
  {
    what: "no exec of a later process with the same pid",
    entries: [start("wrapper"), start("wrapper"), exec("store")],
    programs: ["wrapper", "store"],
  },
])("gives a start the command of $what", ({ entries, programs }) => {
  expect(withExecsInStarts({ ...healthyLedger(), entries }).entries).toEqual(programs.map(start));
});
