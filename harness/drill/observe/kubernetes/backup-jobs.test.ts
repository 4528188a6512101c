import { expect, test } from "vitest";
import { expiredDeadline } from "../../../../fixtures/fakes/in-memory/deadline.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import type { RunContext } from "../../../core/index.ts";
import { DEFAULT_SETTINGS } from "../../phases/settings.ts";
import type { ApiCall } from "./application.ts";
import { watchNewTasks } from "./backup-jobs.ts";

const WITHIN_MS = 30_000;

function contextOf(run: RunContext, kubernetesWithinMs: number): Parameters<typeof watchNewTasks>[1] {
  return { run, deadline: expiredDeadline(run), settings: { ...DEFAULT_SETTINGS, kubernetesWithinMs } };
}

/** Each listing of the resource takes the next status. Null stands for no object. */
function apiWith(resource: string, statuses: (object | null)[]): ApiCall {
  return async ({ path }) => {
    if (!path.endsWith(resource)) return { status: 404, body: "" };

    const status = statuses.shift();
    const items = status ? [{ metadata: { namespace: "ops", name: "nightly" }, status }] : [];
    return { status: 200, body: { items } };
  };
}

test.for([
  { resource: "backups", running: { phase: "InProgress" }, ended: { phase: "PartiallyFailed" } },
  { resource: "jobs", running: {}, ended: { conditions: [{ type: "Complete", status: "True" }] } },
])("waits until the new $resource have ended", async ({ ended, resource, running }) => {
  await using scratch = scratchRun();
  const statuses = [null, running, ended, null];
  const observer = await watchNewTasks(apiWith(resource, statuses), contextOf(scratch.run, WITHIN_MS));

  await observer.afterBackup?.();

  expect(statuses).toEqual([null]);
});

test("ignores a Job that ran before the backup steps", async () => {
  await using scratch = scratchRun();
  const observer = await watchNewTasks(apiWith("jobs", [{}, {}]), contextOf(scratch.run, 0));

  await expect(observer.afterBackup?.()).resolves.toBeUndefined();
});

test("breaks the run if a new Job does not end in time", async () => {
  await using scratch = scratchRun();
  const observer = await watchNewTasks(apiWith("jobs", [null, {}, {}]), contextOf(scratch.run, 0));

  await expect(observer.afterBackup?.()).rejects.toThrow("the Job ops/nightly had not ended");
});
