/** `--substrate` on a computer without a Docker engine. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";

const { drillbook, reports, reportDir, terminal } = setUpCommandLine(["passes"]);

beforeEach(skipWithoutMachines);

test("skips drills in containers when no Docker engine answers", async () => {
  vi.stubEnv("DOCKER_HOST", `unix://${join(terminal().cwd, "no-engine.sock")}`);
  expect(await drillbook("run", "passes", "--substrate", "docker")).toBe(4);
  expect(terminal().out()).toMatch(/^SKIPPED {2}passes: .*(no Docker engine answers|as root)/m);
  expect(terminal().out()).not.toContain("provision");
  expect(reports()).toHaveLength(1);
  expect(readFileSync(join(reportDir(""), "junit.xml"), "utf8")).toContain("<skipped");
});

test("rejects an unknown substrate, and runs processes without Docker", async () => {
  expect(await drillbook("run", "passes", "--substrate", "podman")).toBe(2);
  vi.stubEnv("DOCKER_HOST", `unix://${join(terminal().cwd, "no-engine.sock")}`);
  expect(await drillbook("run", "passes")).toBe(0);
});
