/** Runs the script of GitLab's jobs that have the token, against a stand-in for GitLab. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { parse } from "yaml";
import {
  BOT_ID,
  startMergeRequestApi,
  TOKEN,
  type MergeRequest,
  type Note,
} from "../../../fixtures/fakes/gitlab/merge-request-api.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { readTemplate } from "./ci-job.ts";

const JOBS = parse(readTemplate("gitlab-merge-request.yml"));
const MARKER = "<!-- drillbook: runbooks -->";

interface JobOptions {
  readonly comment?: string;
  readonly variables?: Readonly<Record<string, string>>;
  readonly failingPage?: number;
}

/** Runs the job in the pipeline of the commit `head`, and returns its directory. */
async function runJob(name: string, lists: Partial<MergeRequest>, options: JobOptions = {}): Promise<string> {
  const mergeRequest = { notes: [], versions: [], resource_label_events: [], ...lists };
  await using api = await startMergeRequestApi(mergeRequest, options.failingPage);

  const cwd = writeFiles({ "comment.md": options.comment ?? "" });
  const env = {
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
    CI_API_V4_URL: api.url,
    CI_COMMIT_SHA: "head",
    CI_MERGE_REQUEST_IID: "7",
    CI_MERGE_REQUEST_PROJECT_ID: "5",
    RUNBOOKS_TOKEN: TOKEN,
    ...JOBS[name].variables,
    ...options.variables,
  };
  await execa("bash", ["-ec", JOBS[JOBS[name].extends].script.join("\n")], { cwd, env, extendEnv: false });
  return cwd;
}

const atMinute = (minute: number): string => new Date(Date.UTC(2026, 0, 1, 0, minute)).toISOString();
const push = (commit: string, minute: number): object => ({ head_commit_sha: commit, created_at: atMinute(minute) });

function labelEvent(action: string, minute: number, name = "accept-weakened-drills"): object {
  return { action, label: { name }, created_at: atMinute(minute) };
}

test.for<[string, boolean, object[], object[]]>([
  ["is added after the push", true, [push("old", 1), push("head", 2)], [{ label: null }, labelEvent("add", 3)]],
  ["is older than the push", false, [push("old", 1), push("head", 3)], [labelEvent("add", 2)]],
  ["is added again", true, [push("head", 2)], [labelEvent("add", 1), labelEvent("remove", 3), labelEvent("add", 4)]],
  ["is removed", false, [push("head", 1)], [labelEvent("add", 2), labelEvent("remove", 3)]],
  ["has another name", false, [push("head", 1)], [labelEvent("add", 2, "do-not-accept-weakened-drills")]],
  ["is for another commit", false, [push("old", 1)], [labelEvent("add", 2)]],
])("decides about consent if the label %s", async ([, isAccepted, versions, events]) => {
  const cwd = await runJob("runbooks-consent", { versions, resource_label_events: events });

  expect(readFileSync(join(cwd, "consent.env"), "utf8")).toBe(`ACCEPT_WEAKENED=${isAccepted}\n`);
});

test("gives consent in a pipeline on the merged result", async () => {
  const lists = { versions: [push("source", 1)], resource_label_events: [labelEvent("add", 2)] };

  const cwd = await runJob("runbooks-consent", lists, { variables: { CI_MERGE_REQUEST_SOURCE_BRANCH_SHA: "source" } });

  expect(readFileSync(join(cwd, "consent.env"), "utf8")).toBe("ACCEPT_WEAKENED=true\n");
});

function notesOfOtherJobs(count: number): Note[] {
  return Array.from({ length: count }, (_, index) => ({ author: { id: BOT_ID }, body: `Coverage is ${index}%` }));
}

test("adds one comment and updates it on a later page, although a person has copied the marker", async () => {
  const notes = [{ author: { id: 1 }, body: `${MARKER}\nmine` }];
  await runJob("runbooks-comment", { notes }, { comment: "## Works\n" });
  notes.push(...notesOfOtherJobs(130));
  const expected = structuredClone(notes).with(1, { author: { id: BOT_ID }, body: `${MARKER}\n\n## Fails\n` });

  await runJob("runbooks-comment", { notes }, { comment: "## Fails\n" });

  expect(notes).toEqual(expected);
});

test("escapes quick actions in the comment", async () => {
  const notes: Note[] = [];

  await runJob("runbooks-comment", { notes }, { comment: "/label ~accept-weakened-drills\n\r/merge" });

  expect(notes[0]?.body).toBe(`${MARKER}\n\n\\/label ~accept-weakened-drills\n\\/merge`);
});

test("fails without a second comment if a page cannot be read", async () => {
  const notes = [{ author: { id: BOT_ID }, body: MARKER }, ...notesOfOtherJobs(130)];

  await expect(runJob("runbooks-comment", { notes }, { failingPage: 2 })).rejects.toThrow("HTTP 502");

  expect(notes).toHaveLength(131);
});
