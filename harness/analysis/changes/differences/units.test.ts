import { expect, test } from "vitest";
import { HEADER } from "../../../../fixtures/builders/ledgers/build.ts";
import type { RecordedRun } from "../recorded-run.ts";
import type { ComparedMachine, MachineState } from "./difference.ts";
import { unitDifferences } from "./units.ts";

type State = Partial<MachineState>;

const RUN: RecordedRun = {
  ledger: { header: HEADER, entries: [] },
  nodes: ["n1"],
  timeline: { injectedAtMs: 1, runbookStartedAtMs: 2, runbookEndedAtMs: 3, steadyAgainSinceMs: 4 },
};

function stateOf(state: State): MachineState {
  const defaults = { atMs: 0, when: "before", node: "n1", user: "etcd", enabledUnits: [], keyModes: {} } as const;
  return { kind: "machine-state", ...defaults, ...state };
}

/** @param statesBefore all machines before the fault, this one first. */
function sideEffectsOf(statesBefore: readonly State[], now: State, role: ComparedMachine["role"] = "member"): string[] {
  const models = statesBefore.map(stateOf);
  const machine = { node: "n1", role, models, before: models[0], now: stateOf({ ...now, when: "after" }) };

  return [...unitDifferences(machine, RUN)].flatMap(({ isHarmful, name }) => (isHarmful ? name : []));
}

const SPARE = { user: null };
const LIMITED = { limits: ["RuntimeMaxUSec=1h"] };

test.for<[string, State[], State, string[]]>([
  ["now runs as root", [{}], { user: "root" }, ["user"]],
  ["always ran as root", [{ user: "root" }], { user: "root" }, []],
  ["runs as another ordinary user", [{}], { user: "store" }, []],
  ["runs as root on a spare", [SPARE, {}], { user: "root" }, ["user"]],
  ["runs as root on a spare, as the others did", [SPARE, { user: "root" }], { user: "root" }, []],
  ["is no longer restarted after a crash", [{ isRestarted: true }], {}, ["Restart"]],
  ["is not restarted on a spare, unlike the others", [SPARE, { isRestarted: true }], {}, ["Restart"]],
  ["is still restarted after a crash", [{ isRestarted: true }], { isRestarted: true }, []],
  ["has a new limit", [{ limits: [] }], LIMITED, ["RuntimeMaxSec"]],
  ["has a limit that another member had", [{}, LIMITED], LIMITED, []],
])("compares the unit of a member that %s", ([, before, now, sideEffects]) => {
  expect(sideEffectsOf(before, now)).toEqual(sideEffects);
});

test("holds only a member to the limits that the members had", () => {
  expect(sideEffectsOf([{}], LIMITED, "other")).toEqual([]);
});

test.for([
  { role: "member", sideEffects: ["kubelet.service"] },
  { role: "former-member", sideEffects: [] },
] as const)("judges a disabled kubelet on the node of a $role that is a static pod", ({ role, sideEffects }) => {
  expect(sideEffectsOf([{ enabledUnits: ["kubelet.service"] }], {}, role)).toEqual(sideEffects);
});
