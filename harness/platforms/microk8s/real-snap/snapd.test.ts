import { execaSync } from "execa";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { snapdFilesOf } from "./snapd.ts";

function filesOf(fields: object): ReadonlyMap<string, string> {
  return snapdFilesOf(stringify({ version: "1", base: "core22", apps: {}, ...fields }));
}

test.for([
  { app: { daemon: "simple" }, lines: ["Type=simple", "Restart=on-failure", "TimeoutStopSec=30"] },
  { app: { daemon: "simple", after: ["a", "b"] }, lines: ["After=snap.microk8s.a.service snap.microk8s.b.service"] },
  { app: { daemon: "notify", "start-timeout": "5m" }, lines: ["NotifyAccess=all", "TimeoutStartSec=5m"] },
  { app: { daemon: "simple", "stop-mode": "sigterm" }, lines: ["KillMode=process", "KillSignal=SIGTERM"] },
  { app: { daemon: "simple", "restart-condition": "never" }, lines: ["Restart=no"] },
])("writes $lines into the unit of $app", ({ app, lines }) => {
  const unit = filesOf({ apps: { web: { command: "run", ...app } } }).get("units/snap.microk8s.web.service");

  expect(unit?.split("\n")).toEqual(expect.arrayContaining(lines));
});

test("writes no unit for an app that is not a daemon", () => {
  expect([...filesOf({ apps: { status: { command: "run" } } }).keys()]).toEqual(["base", "environment", "apps/status"]);
});

test("expands variables in the environment, but runs no command there", () => {
  const script = filesOf({ environment: { VALUE: '$SNAP_NAME "$(id)" `id`' } }).get("environment");

  expect(execaSync("bash", ["-c", `${script}printenv VALUE`]).stdout).toBe('microk8s "$(id)" `id`');
});

test("rejects an app whose name is a path", () => {
  expect(() => filesOf({ apps: { "../../etc/passwd": { command: "run" } } })).toThrow("apps");
});
