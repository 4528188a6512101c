import { expect, test } from "vitest";
import { expiredDeadline } from "../../../../fixtures/fakes/in-memory/deadline.ts";
import { systemClock } from "../../../core/index.ts";
import { listUnits, readUnits } from "./services.ts";

const SIGNAL = new AbortController().signal;

/** @param activeStates what systemd says about the unit at each poll. The last one repeats. */
async function listFrom(activeStates: readonly string[]): ReturnType<typeof listUnits> {
  let nowMs = 0;
  const clock = { ...systemClock(), nowMs: () => nowMs, sleep: async (ms: number) => void (nowMs += ms) };

  const remaining = [...activeStates];
  const run = async (): Promise<string> => `Id=app.service\nActiveState=${remaining.shift() ?? activeStates.at(-1)}\n`;

  return listUnits({ run }, expiredDeadline({ clock, signal: SIGNAL }), ["app.service"]);
}

test("waits for a service that is starting", async () => {
  expect((await listFrom(["activating", "activating", "active"])).activeServices).toEqual(["app.service"]);
});

test("does not wait for a stopped service", async () => {
  expect((await listFrom(["inactive", "active"])).activeServices).toEqual([]);
});

test("reports a service that never finishes starting", async () => {
  expect(await listFrom(["activating"])).toMatchObject({ activeServices: [], startingServices: ["app.service"] });
});

const OUTPUT = `Type=simple
Restart=always
Result=exit-code
NRestarts=2
ExecMainStartTimestampMonotonic=1000000
ExecMainExitTimestampMonotonic=1250000
ExecMainStatus=203
ExecStartPre={ path=/bin/mkdir ; argv[]=/bin/mkdir -p /run/app ; ignore_errors=no }
ExecStartPre={ path=/bin/true ; argv[]=/bin/true ; ignore_errors=no }
ExecStart={ path=/opt/app ; argv[]=/opt/app --password=secret ; ignore_errors=no }
Id=app.service
ConditionResult=yes
ConditionTimestampMonotonic=900000

Id=proxy.service
TriggeredBy=proxy.socket proxy.path
ConditionResult=no
ConditionTimestampMonotonic=0

StoppedIn=0::/system.slice/proxy.service/workers
`;

test("reads each unit's properties, and finds a stopped process below its cgroup", async () => {
  expect(await readUnits({ run: async () => OUTPUT })).toMatchObject([
    {
      name: "app.service",
      programs: ["/bin/mkdir", "/bin/true", "/opt/app"],
      exitStatus: 203,
      restartCount: 2,
      ranForMs: 250,
      hasStoppedProcess: false,
    },
    {
      name: "proxy.service",
      triggers: ["proxy.socket", "proxy.path"],
      isSkippedByCondition: false,
      ranForMs: null,
      hasStoppedProcess: true,
    },
  ]);
});
