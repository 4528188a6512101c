import { expect, test } from "vitest";
import { unitState } from "../../../fixtures/builders/ledgers/unit-state.ts";
import type { UnitState } from "../../ledger/index.ts";
import { classifyUnits, hasUnitEnded, type ListedUnits } from "./unit-states.ts";

function classify(changes: Partial<UnitState>, knownUnits: readonly string[] = []): ListedUnits {
  const units = [unitState(changes)];
  return classifyUnits(units, units, knownUnits);
}

test.for([
  { activeState: "active", isActive: true, isStarting: false },
  { activeState: "reloading", isActive: true, isStarting: false },
  { activeState: "activating", isActive: false, isStarting: true },
  { activeState: "deactivating", isActive: false, isStarting: true },
  { activeState: "maintenance", isActive: false, isStarting: false },
  { activeState: "inactive", isActive: false, isStarting: false },
  { activeState: "failed", isActive: false, isStarting: false },
])("sorts a unit that is $activeState", ({ activeState, isActive, isStarting }) => {
  expect(classify({ activeState }, ["app.service"])).toMatchObject({
    activeServices: isActive ? ["app.service"] : [],
    startingServices: isStarting ? ["app.service"] : [],
  });
});

test("counts a queued start as starting, but only for a known unit", () => {
  const queued = { activeState: "inactive", hasJob: true };

  expect(classify(queued, ["app.service"]).startingServices).toEqual(["app.service"]);
  expect(classify(queued).startingServices).toEqual([]);
});

test("lists a known service whose unit file is gone", () => {
  expect(classify({ file: "" }, ["app.service"]).activeServices).toEqual(["app.service"]);
});

test.for([
  { restartCount: 7, list: "activeServices" },
  { restartCount: 6, list: "startingServices" },
])("puts a service into $list if its restarts have gone from 5 to $restartCount", ({ list, restartCount }) => {
  const waiting = { activeState: "activating", subState: "auto-restart" };
  const firstPoll = [unitState({ ...waiting, restartCount: 5 })];

  expect(classifyUnits([unitState({ ...waiting, restartCount })], firstPoll, ["app.service"])).toEqual({
    activeServices: [],
    frozenServices: [],
    startingServices: [],
    [list]: ["app.service"],
  });
});

test.for<[string, Partial<UnitState>]>([
  ["a path unit", { name: "certs.path" }],
  ["a mount", { name: "data.mount" }],
  ["the user's target", { name: "clients.target" }],
  ["a package's service", { name: "haproxy.service", file: "/lib/systemd/system/haproxy.service" }],
  ["a daemon that a timer starts", { triggers: ["app.timer"], restartPolicy: "always", isEnabled: false }],
  ["ssh", { name: "ssh.service" }],
  ["Docker, which also has a socket", { name: "docker.service", triggers: ["docker.socket"], restartPolicy: "always" }],
])("lists %s", ([, unit]) => {
  expect(classify(unit).activeServices).toHaveLength(1);
});

test.for<[string, Partial<UnitState>]>([
  ["the job of a timer", { triggers: ["app.timer"] }],
  ["a service that only a socket starts", { triggers: ["app.socket"], restartPolicy: "always", isEnabled: false }],
  ["a unit without a file", { name: "init.scope", file: "" }],
  ["a target of the system", { name: "basic.target", file: "/usr/lib/systemd/system/basic.target" }],
  ["a helper of systemd", { name: "systemd-tmpfiles-setup.service" }],
  ["the scope of a container", { name: "cri-1.scope", file: "/run/systemd/transient/cri-1.scope" }],
  ["the slice of a pod", { name: "pod1.slice", file: "/run/systemd/transient/pod1.slice" }],
  ["a timer", { name: "backup.timer" }],
])("leaves out %s", ([, unit]) => {
  expect(classify(unit).activeServices).toEqual([]);
});

test.for<[string, Partial<UnitState>, number]>([
  ["finds a service with a stopped process", { hasStoppedProcess: true }, 1],
  ["finds a service in the freezer", { freezerState: "frozen" }, 1],
  ["finds a frozen service that a socket starts", { triggers: ["app.socket"], hasStoppedProcess: true }, 1],
  ["leaves out the slice above a frozen service", { name: "system.slice", hasStoppedProcess: true }, 0],
  ["finds no frozen service if all run", {}, 0],
])("%s", ([, unit, count]) => {
  expect(classify(unit).frozenServices).toHaveLength(count);
});

test.for<[string, Partial<UnitState>, boolean]>([
  ["has failed", { activeState: "failed" }, true],
  ["has exited with status 0", { activeState: "inactive", ranForMs: 5 }, true],
  ["was never started", { activeState: "inactive" }, false],
  ["waits for its restart", { activeState: "activating", ranForMs: 5 }, false],
  ["is a oneshot that has done its work", { ranForMs: 5 }, false],
])("tells whether a unit has ended if it %s", ([, unit, hasEnded]) => {
  expect(hasUnitEnded(unitState(unit))).toBe(hasEnded);
});
