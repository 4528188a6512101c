/** A package's install script must never run beside a token that can write. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";

const ROOT = join(import.meta.dirname, "../../..");
const WORKFLOWS = globSync([".github/workflows/*.yml", "harness/cli/init/templates/github*.yml"], { cwd: ROOT });

const COMMENT_SCRIPT = `issues=repos/$GH_REPO/issues
own='.[] | select(.user.login == "github-actions[bot]" and (.body | startswith(env.MARKER))) | .id'
id=$(gh api --paginate "$issues/$NUMBER/comments" --jq "$own" | tail -n 1)

{ printf '%s\\n\\n' "$MARKER"; cat comment.md; } >body.md
if [ -n "$id" ]; then
  gh api --silent --method PATCH "$issues/comments/$id" --field body=@body.md
else
  gh api --silent --method POST "$issues/$NUMBER/comments" --field body=@body.md
fi
`;

/** All that a job with a write token may do. None of it installs a package, or runs what another job has made. */
const TRUSTED_STEPS = new Set([
  "actions/checkout",
  "actions/download-artifact",
  "actions/setup-node",
  "actions/upload-pages-artifact",
  "actions/deploy-pages",
  "bash scripts/release.sh publish",
  "node .github/drill-issues.mjs reports/suite.json",
  COMMENT_SCRIPT,
  "git fetch --quiet reports/drill-history.bundle drill-history",
  "git push origin FETCH_HEAD:refs/heads/drill-history",
]);

interface GitHubJob {
  readonly permissions?: unknown;
  readonly steps: readonly { readonly uses?: string; readonly run?: string }[];
}

function readYaml(file: string): unknown {
  return parse(readFileSync(join(ROOT, file), "utf8"));
}

test.for(WORKFLOWS)("gives a write token only to jobs that install nothing in %s", (file) => {
  const workflow = readYaml(file) as { permissions: unknown; jobs: Record<string, GitHubJob> };
  const writingJobs = Object.values(workflow.jobs).filter((job) => JSON.stringify([job.permissions]).includes("write"));
  const steps = writingJobs.flatMap((job) => job.steps).map((step) => step.run ?? step.uses?.split("@")[0] ?? "");

  expect(workflow.permissions).toEqual({ contents: "read" });
  expect(steps.filter((step) => !TRUSTED_STEPS.has(step))).toEqual([]);
});

test("gives GitLab's token only to a job that installs nothing", () => {
  const jobs = readYaml("harness/cli/init/templates/gitlab.yml") as Record<string, { environment?: unknown }>;
  const writingJobs = Object.values(jobs).filter((job) => job.environment !== undefined);

  expect(writingJobs).toMatchObject([{ inherit: { default: ["tags"] }, variables: { GIT_STRATEGY: "none" } }]);
  // An artifact can overwrite any file of the checkout, so the job runs no script from there.
  expect(writingJobs).toMatchObject([
    { script: expect.toSatisfy((lines: string[]) => lines.every((line) => /^(cd|git) /.test(line))) },
  ]);
});

test("keeps the token for GitLab's merge requests from the job that runs the drills", () => {
  const jobs = readYaml("harness/cli/init/templates/gitlab-merge-request.yml") as Record<string, object>;
  const jobsWith = (key: string): readonly string[] => Object.keys(jobs).filter((name) => key in (jobs[name] ?? {}));

  expect(jobsWith("environment")).toEqual([".runbooks-with-token"]);
  expect(jobsWith("extends")).toEqual(["runbooks-consent", "runbooks-comment"]);
  expect(jobsWith("script")).toEqual(["runbooks", ".runbooks-with-token"]);

  // An artifact can hold any file, so the script is in the job itself, and imports only from Node.
  expect(jobs[".runbooks-with-token"]).toMatchObject({
    inherit: { default: ["tags"] },
    variables: { GIT_STRATEGY: "none" },
    script: [
      expect.stringMatching(/^node --input-type=module <<'END'\nimport .* "node:fs";\n(?![^]*import)[^]*\nEND\n$/),
    ],
  });
});
