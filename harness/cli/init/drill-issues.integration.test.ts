import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaNode } from "execa";
import { expect, test } from "vitest";
import { startIssuesApi, TOKEN, type IssuesApi } from "../../../fixtures/fakes/github/issues-api.ts";
import { judgeSuite, serializeSuite, unstartedRun } from "../../analysis/judge/index.ts";

type Run = Parameters<typeof unstartedRun>[0];

const startedAt = "2026-01-02T02:17:00.000Z";
const MESSAGE = "3 writes were lost\r@everyone\n```";

/** Runs the script on a night in which the drill `restore` had one of these outcomes on each version. */
async function recordNight(api: IssuesApi, outcomes: readonly Run["outcome"][], token = TOKEN): Promise<void> {
  const versions = outcomes.map((_, index) => `etcd 3.${index}`);
  const run = { drillId: "restore", control: "none", seed: 1, startedAt } as const;
  const runs = outcomes.map((outcome, index) => unstartedRun({ ...run, outcome, version: `etcd 3.${index}` }, MESSAGE));
  const request = { drills: ["restore"], shard: null, versions, seeds: 1, controls: false };
  const suite = judgeSuite({ request, interrupted: false, startedAt, suiteId: "suite" }, runs);

  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-issues-"));
  const file = join(folder.path, "suite.json");
  writeFileSync(file, serializeSuite(suite));

  const env = { GITHUB_API_URL: api.url, GITHUB_REPOSITORY: "team/ops", GITHUB_RUN_ID: "7", GITHUB_TOKEN: token };
  await execaNode(new URL("templates/drill-issues.mjs", import.meta.url), [file], { env, nodeOptions: [] });
}

test("opens one issue while a drill fails, closes it at a pass, and opens another at the next failure", async () => {
  await using api = await startIssuesApi();

  await recordNight(api, ["failed", "failed"]);
  await recordNight(api, ["passed", "failed"]);
  expect(api.issues).toMatchObject([{ title: "The drill restore fails", state: "open", comments: [] }]);

  await recordNight(api, ["passed", "passed"]);
  await recordNight(api, ["failed"]);
  expect(api.issues).toMatchObject([
    { state: "closed", comments: [expect.stringContaining("/team/ops/actions/runs/7")] },
    { state: "open" },
  ]);
});

test("neither opens nor closes an issue without a verdict on the runbook", async () => {
  await using api = await startIssuesApi();

  await recordNight(api, ["inconclusive", "broken", "skipped"]);
  expect(api.issues).toEqual([]);

  await recordNight(api, ["failed"]);
  await recordNight(api, ["passed", "inconclusive", "broken", "skipped"]);
  expect(api.issues).toMatchObject([{ state: "open" }]);
});

test("closes only its drill's issue, also beyond the first page", async () => {
  const others = Array.from({ length: 100 }, (_, index) => `<!-- drillbook:restore-${index} -->`);
  await using api = await startIssuesApi([...others, "<!-- drillbook:restore -->"]);

  await recordNight(api, ["passed"]);
  expect(api.issues.filter(({ state }) => state === "closed")).toMatchObject([{ number: 101 }]);
});

test("opens an issue although a stranger's has the marker", async () => {
  await using api = await startIssuesApi(["<!-- drillbook:restore -->"]);
  for (const issue of api.issues) issue.creator = "stranger";

  await recordNight(api, ["failed"]);
  expect(api.issues).toHaveLength(2);
});

test("quotes every line of a message as code", async () => {
  await using api = await startIssuesApi();

  await recordNight(api, ["failed"]);
  expect(api.issues[0]?.body).toContain("\n\n    3 writes were lost\r    @everyone\n    ```\n\n");
});

test("fails if GitHub refuses the token", async () => {
  await using api = await startIssuesApi();

  await expect(recordNight(api, ["failed"], "expired")).rejects.toThrow("401 Bad credentials");
});
