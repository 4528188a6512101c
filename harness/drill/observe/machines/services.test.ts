import { expect, test } from "vitest";
import { systemClock } from "../../../core/index.ts";
import { listUnits } from "./services.ts";

const SIGNAL = new AbortController().signal;
const SERVICE = { Id: "app.service", ActiveState: "active", FragmentPath: "/etc/systemd/system/app", MainPID: "7" };

interface Answers {
  /** What systemd says about the unit at each poll. The last one repeats. */
  readonly polls: readonly Readonly<Record<string, string>>[];
  readonly stoppedPids?: string;
  readonly knownUnits?: readonly string[];
}

async function listFrom({ knownUnits = [], polls, stoppedPids = "" }: Answers): ReturnType<typeof listUnits> {
  let nowMs = 0;
  const clock = { ...systemClock(), nowMs: () => nowMs, sleep: async (ms: number) => void (nowMs += ms) };

  const remainingPolls = [...polls];
  const run = async (command: string): Promise<string> => {
    if (!command.startsWith("systemctl")) return stoppedPids;

    const unit = { ...SERVICE, ...(remainingPolls.shift() ?? polls.at(-1)) };
    const lines = Object.entries(unit).map(([name, value]) => `${name}=${value}`);
    return `Id=ssh.service\nActiveState=active\nFragmentPath=/ssh.service\n\n${lines.join("\n")}\n`;
  };

  return listUnits({ run }, { clock, signal: SIGNAL }, knownUnits);
}

test.for([
  { title: "waits for a service that is starting", first: { ActiveState: "activating" }, isListed: true },
  { title: "waits for a service whose start is queued", first: { ActiveState: "inactive", Job: "7" }, isListed: true },
  { title: "waits for a service that has just crashed", first: { ActiveState: "deactivating" }, isListed: true },
  { title: "does not wait for a stopped service", first: { ActiveState: "inactive", Job: "" }, isListed: false },
  { title: "lists a known service whose unit file is gone", first: { FragmentPath: "" }, isListed: true },
])("$title", async ({ first, isListed }) => {
  const { activeServices } = await listFrom({ polls: [first, {}], knownUnits: ["app.service"] });

  expect(activeServices).toEqual(isListed ? ["app.service"] : []);
});

test.for([
  { title: "stops waiting for a service that has crashed twice more", restarts: ["5", "7"], isActive: true },
  { title: "keeps waiting for a service that has crashed once more", restarts: ["5", "6"], isActive: false },
])("$title", async ({ isActive, restarts }) => {
  const polls = restarts.map((count) => ({ ActiveState: "activating", SubState: "auto-restart", NRestarts: count }));
  const { activeServices, startingServices } = await listFrom({ polls, knownUnits: ["app.service"] });

  expect(isActive ? activeServices : startingServices).toEqual(["app.service"]);
  expect(isActive ? startingServices : activeServices).toEqual([]);
});

test("reports a service that never finishes starting", async () => {
  const units = await listFrom({ polls: [{ ActiveState: "activating" }], knownUnits: ["app.service"] });

  expect(units).toMatchObject({ activeServices: [], startingServices: ["app.service"] });
});

test.for([
  ["a path unit", { Id: "certs.path" }],
  ["a mount", { Id: "data.mount" }],
  ["the user's target", { Id: "clients.target" }],
  ["a package's service", { Id: "haproxy.service", FragmentPath: "/lib/systemd/system/haproxy.service" }],
  ["a daemon that a timer starts", { Id: "app.service", TriggeredBy: "app.timer", Restart: "always" }],
] as const)("lists %s", async ([, unit]) => {
  expect((await listFrom({ polls: [unit] })).activeServices).toEqual([unit.Id]);
});

test.for([
  ["the job of a timer", { TriggeredBy: "app.timer", Restart: "no" }],
  ["a service that a socket starts", { TriggeredBy: "app.socket", Restart: "always" }],
  ["a unit without a file", { Id: "init.scope", FragmentPath: "" }],
  ["a target of the system", { Id: "basic.target", FragmentPath: "/usr/lib/systemd/system/basic.target" }],
  ["the scope of a container", { Id: "cri-1.scope", FragmentPath: "/run/systemd/transient/cri-1.scope" }],
  ["the slice of a pod", { Id: "pod1.slice", FragmentPath: "/run/systemd/transient/pod1.slice" }],
  ["a timer", { Id: "backup.timer" }],
] as const)("leaves out %s", async ([, unit]) => {
  expect((await listFrom({ polls: [unit] })).activeServices).toEqual([]);
});

test.for([
  { title: "finds a main process that a signal has stopped", unit: {}, stoppedPids: "3\n7\n", isFrozen: true },
  { title: "finds a service in the freezer", unit: { FreezerState: "frozen" }, stoppedPids: "", isFrozen: true },
  {
    title: "finds a frozen service that a socket starts",
    unit: { TriggeredBy: "a.socket" },
    stoppedPids: "7",
    isFrozen: true,
  },
  { title: "ignores other stopped processes", unit: {}, stoppedPids: "77\n", isFrozen: false },
])("$title", async ({ isFrozen, stoppedPids, unit }) => {
  const { frozenServices } = await listFrom({ polls: [unit], stoppedPids });

  expect(frozenServices).toEqual(isFrozen ? ["app.service"] : []);
});
