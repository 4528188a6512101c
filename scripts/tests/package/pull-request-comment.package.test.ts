/** Runs the step that comments on a pull request, with the real `gh` and a stand-in for GitHub on a local socket. */
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { expect, test, type TestContext } from "vitest";
import { parse } from "yaml";
import { BOT, startCommentsApi, type Comment } from "../../../fixtures/fakes/github/comments-api.ts";
import { findDevTool } from "../../dev-tools.ts";

const TEMPLATE = new URL("../../../harness/cli/init/templates/github-pull-request.yml", import.meta.url);
const WORKFLOW = parse(readFileSync(TEMPLATE, "utf8"));
const STEP = WORKFLOW.jobs.comment.steps.at(-1) as { readonly run: string; readonly env: Record<string, string> };
const MARKER = STEP.env["MARKER"]?.replace("${{ github.workflow }}", WORKFLOW.name) ?? "";

/** Changes `comments` as the step would on pull request 7. */
async function comment(context: TestContext, comments: Comment[], text: string, failingPage?: number): Promise<void> {
  const gh = (await findDevTool("gh")) ?? context.skip("gh is missing: install it, or micromamba");

  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-comment-"));
  const socket = join(folder.path, "api");
  await using _api = await startCommentsApi(socket, comments, failingPage);
  writeFileSync(join(folder.path, "config.yml"), `version: 1\nhttp_unix_socket: ${socket}\n`);
  writeFileSync(join(folder.path, "comment.md"), text);

  const ghSettings = { GH_CONFIG_DIR: folder.path, GH_NO_UPDATE_NOTIFIER: "1", GH_TELEMETRY: "false" };
  const stepVariables = { GH_TOKEN: "test-token", GH_REPO: "team/ops", NUMBER: "7", MARKER };
  const env = { PATH: `${dirname(gh)}:/usr/bin:/bin`, HOME: folder.path, ...ghSettings, ...stepVariables };
  await execa("bash", ["-eo", "pipefail", "-c", STEP.run], { cwd: folder.path, env, extendEnv: false });
}

function commentsOfOtherWorkflows(count: number): Comment[] {
  return Array.from({ length: count }, (_, index) => ({ login: BOT, body: `Coverage is ${index}%` }));
}

test("adds a comment, and keeps those of other workflows and of people who copy the marker", async (context) => {
  const others = [
    { login: "octocat", body: `${MARKER}\nmine` },
    { login: BOT, body: `A quote of ${MARKER}` },
    ...commentsOfOtherWorkflows(1),
  ];
  const comments = structuredClone(others);

  await comment(context, comments, "## Works\n");

  expect(comments).toEqual([...others, { login: BOT, body: `${MARKER}\n\n## Works\n` }]);
});

test("updates its own comment on a later page", async (context) => {
  const comments = commentsOfOtherWorkflows(130);
  await comment(context, comments, "## Works\n");
  comments.push(...commentsOfOtherWorkflows(100));
  const expected = structuredClone(comments).with(130, { login: BOT, body: `${MARKER}\n\n## No longer works\n` });

  await comment(context, comments, "## No longer works\n");

  expect(comments).toEqual(expected);
});

test("fails without a second comment if a page cannot be read", async (context) => {
  const comments = [...commentsOfOtherWorkflows(130), { login: BOT, body: MARKER }];

  await expect(comment(context, comments, "## Works\n", 2)).rejects.toThrow("HTTP 502");

  expect(comments).toHaveLength(131);
});
