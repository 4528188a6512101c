# Runs each drill that a merge request may affect, with and without the change, and comments with the results.
# Needs a privileged runner, and the stage "test".
# 1. Add to .gitlab-ci.yml:  include: .gitlab/runbooks.yml
#    Give it `workflow: rules` that allow merge request pipelines and schedules, so that your other jobs run there too.
# 2. Create an access token with the role Reporter and the scope api. Add it as the masked variable RUNBOOKS_TOKEN, for
#    the environment runbooks only. Do not protect it, because merge requests get no protected variables.

runbooks:
  image: node:24-trixie
  services: [docker:28-dind]
  timeout: 60m
  interruptible: true
  variables:
    DRILLBOOK_IMAGE: always # the drills run in Drillbook's image, on the service's engine
    DOCKER_HOST: unix://$CI_BUILDS_DIR/docker-$CI_JOB_ID.sock # the service shares this folder, and listens there
    DRILL_TIME_LIMIT: 50m # below the timeout, so that there is time to report
    GIT_DEPTH: "0" # the base can be any number of commits back
  rules:
    - &not-in-merge-train { if: $CI_MERGE_REQUEST_EVENT_TYPE == "merge_train", when: never }
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  needs: [{ job: runbooks-consent, optional: true }]
  inherit: { default: [tags] }
  before_script:
    - apt-get update -qq && apt-get install -qq --no-install-recommends docker-buildx docker-cli
  script:
    - npm ci
    # The first variable is set only if the pipeline runs on the merged result.
    - npx --no-install drillbook-ci pull-request "${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}"
  artifacts: { when: always, paths: [comment.md, shards], expire_in: 7 days }

# A pipeline in a fork has no token. Its result is in the job's log.
runbooks-consent:
  extends: .runbooks-with-token
  variables: { STEP: consent }
  rules:
    - *not-in-merge-train
    - if: $CI_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID && $CI_MERGE_REQUEST_LABELS =~ /accept-weakened-drills/
  needs: []
  artifacts: { reports: { dotenv: consent.env } }

runbooks-comment:
  extends: .runbooks-with-token
  variables: { STEP: comment }
  rules:
    - *not-in-merge-train
    - { if: $CI_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID, when: always }
  needs: [runbooks]

# These are separate jobs without a checkout, so that no package and no drill can read the token.
.runbooks-with-token:
  image: node:24-trixie
  interruptible: true
  inherit: { default: [tags] }
  environment: { name: runbooks, action: access }
  variables: { GIT_STRATEGY: none }
  script:
    - |
      node --input-type=module <<'END'
      import { readFileSync, writeFileSync } from "node:fs";

      const { env } = process;
      const mergeRequest = `projects/${env.CI_MERGE_REQUEST_PROJECT_ID}/merge_requests/${env.CI_MERGE_REQUEST_IID}`;
      if (!env.RUNBOOKS_TOKEN) throw new Error("RUNBOOKS_TOKEN is not set. See the top of .gitlab/runbooks.yml.");

      async function call(method, path, body) {
        const headers = { "private-token": env.RUNBOOKS_TOKEN, "content-type": "application/json" };
        const response = await fetch(`${env.CI_API_V4_URL}/${path}`, { method, headers, body: JSON.stringify(body) });
        if (!response.ok) throw new Error(`${method} ${path}: HTTP ${response.status}`);
        return response.json();
      }

      async function listOldestFirst(name) {
        const items = [];
        for (let page = 1; ; page++) {
          const itemsOfPage = await call("GET", `${mergeRequest}/${name}?per_page=100&page=${page}`);
          if (itemsOfPage.length === 0) return items.sort((a, b) => a.id - b.id);
          items.push(...itemsOfPage);
        }
      }

      // A label stays after a push, so it counts only if it was added after the push of this commit.
      async function consent() {
        const push = (await listOldestFirst("versions")).at(-1);
        const events = await listOldestFirst("resource_label_events");
        const event = events.findLast(({ label }) => label?.name === "accept-weakened-drills");

        const isThisCommit = push?.head_commit_sha === (env.CI_MERGE_REQUEST_SOURCE_BRANCH_SHA || env.CI_COMMIT_SHA);
        const isAccepted = isThisCommit && event?.action === "add" && new Date(event.created_at) > new Date(push.created_at);
        writeFileSync("consent.env", `ACCEPT_WEAKENED=${isAccepted}\n`);
      }

      async function comment() {
        // GitLab would run a line such as /merge as a quick action, with the token's rights.
        const text = readFileSync("comment.md", "utf8").replaceAll("\r", "").replaceAll(/^\//gm, "\\/");
        const marker = "<!-- drillbook: runbooks -->";
        const note = { body: `${marker}\n\n${text}` };

        const user = await call("GET", "user");
        const notes = await listOldestFirst("notes");
        const own = notes.findLast(({ author, body }) => author.id === user.id && body.startsWith(marker));
        await (own ? call("PUT", `${mergeRequest}/notes/${own.id}`, note) : call("POST", `${mergeRequest}/notes`, note));
      }

      await { consent, comment }[env.STEP]();
      END
