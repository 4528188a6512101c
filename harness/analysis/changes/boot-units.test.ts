import { expect, test } from "vitest";
import { unitState } from "../../../fixtures/builders/ledgers/unit-state.ts";
import type { EntryOf, UnitState } from "../../ledger/index.ts";
import {
  hasUnitsToReboot,
  isSettledAfterBoot,
  unitsDueAtBoot,
  unitsStartedByHand,
  unitsToStartAgain,
  wasNeverEnabled,
  type MachineStates,
} from "./boot-units.ts";

type MachineState = EntryOf<"machine-state">;

function stateWith(fields: Partial<MachineState>): MachineState {
  const defaults = { atMs: 0, when: "before", node: "n1", user: null, enabledUnits: [], keyModes: {} } as const;
  return { kind: "machine-state", ...defaults, ...fields };
}

const BEFORE = stateWith({
  activeServices: ["app.service", "by-hand.service", "disabled-later.service", "stopped-later.service", "ssh.service"],
  activeTimers: ["backup.timer"],
  enabledUnits: ["app.service", "backup.timer", "disabled-later.service", "only-at-boot.service", "ssh.service"],
});
const AFTER = stateWith({
  activeServices: ["by-hand.service", "new.service"],
  enabledUnits: ["app.service", "backup.timer", "new.service", "only-at-boot.service", "ssh.service"],
});

test("requires the units that were active and enabled, and are still enabled", () => {
  expect(unitsDueAtBoot({ before: BEFORE, after: AFTER })).toEqual(["app.service", "ssh.service", "backup.timer"]);
});

test("starts only the units that still run and were never enabled", () => {
  expect(unitsStartedByHand({ before: BEFORE, after: AFTER })).toEqual(["by-hand.service"]);
});

const IDLE = stateWith({ activeServices: ["ssh.service"] });

test.for<[string, MachineStates, boolean]>([
  ["had a unit before the fault", { before: BEFORE, after: IDLE }, true],
  ["has got a unit from the runbook", { before: IDLE, after: AFTER }, true],
  ["runs only ssh", { before: IDLE, after: IDLE }, false],
  ["is off", { before: BEFORE }, false],
])("decides on the reboot of a host that %s", ([, states, isRebooted]) => {
  expect(hasUnitsToReboot(states)).toBe(isRebooted);
});

const WAITS_FOR_RESTART = { activeState: "activating", subState: "auto-restart" };

test.for<[string, Partial<UnitState>, boolean, boolean]>([
  ["has run since the boot", {}, false, true],
  ["has failed", { activeState: "failed", restartCount: 1 }, false, true],
  ["is starting", { activeState: "activating" }, true, false],
  ["has just been restarted", { restartCount: 1 }, false, false],
  ["has stayed up since its restart", { restartCount: 1 }, true, true],
  ["has crashed once more", { ...WAITS_FOR_RESTART, restartCount: 1 }, false, false],
  ["has crashed twice more", { ...WAITS_FOR_RESTART, restartCount: 2 }, false, true],
])("tells whether to stop polling a unit that %s", ([, unit, hasHeld, isSettled]) => {
  expect(isSettledAfterBoot(unitState(unit), [unitState()], hasHeld)).toBe(isSettled);
});

test("starts a unit that never ran only together with one that has failed", () => {
  const neverStarted = unitState({ name: "client.service", activeState: "inactive" });
  const failed = unitState({ name: "tunnel.service", activeState: "failed" });

  expect(unitsToStartAgain([unitState(), neverStarted, failed])).toEqual([neverStarted, failed]);
  expect(unitsToStartAgain([unitState(), neverStarted])).toEqual([]);
});

test.for([
  { node: "n1", enabledOn: ["n2"], expected: true },
  { node: "n2", enabledOn: ["n2"], expected: false },
  { node: "spare", enabledOn: ["n2"], expected: false },
  { node: "spare", enabledOn: [], expected: true },
])("lets Drillbook start $node if the unit was enabled on $enabledOn: $expected", ({ enabledOn, expected, node }) => {
  const statesOf = (name: string): MachineStates => ({
    before: stateWith({ enabledUnits: enabledOn.includes(name) ? ["kv.service"] : [] }),
    after: stateWith({}),
  });

  expect(wasNeverEnabled("kv", node, ["n1", "n2"], statesOf)).toBe(expected);
});
