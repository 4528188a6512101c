/** What the test host can run by name. A job is a Bash script that root runs in a copy of the clone. */
import { readFileSync } from "node:fs";
import { commandToFillInPlan, examplesOf } from "../../fixtures/helpers/live/user-project.ts";
import { shellQuote } from "../../harness/core/index.ts";

/** @param kubernetes the version of kind's nodes. */
type Job = (kubernetes: string) => string;

/** This drill deletes the control plane, and reboots the nodes after the recovery. Its own runbook is meant to fail. */
const RUN_REBUILD =
  "npx --no-install drillbook run kubeadm-rebuild --runbook node_modules/drillbook/scenarios/kubeadm/rebuild/runbook.md";

export const JOBS: Readonly<Record<string, Job>> = {
  "etcd-tutorial": () => asOrdinaryUser(etcdTutorial()),
  "kubeadm-tutorial": (kubernetes) => asOrdinaryUser(kubeadmTutorial(kubernetes)),
  "kubeadm-rebuild": (kubernetes) => asOrdinaryUser([`${RUN_REBUILD} ${flagsFor(kubernetes)}`]),
  "host-protection": (kubernetes) =>
    `set -- ${flagsFor(kubernetes)}\n${readFileSync(new URL("host-protection.sh", import.meta.url), "utf8")}`,
  "network-isolation": (kubernetes) =>
    `DRILLBOOK_TEST_KUBERNETES=${kubernetes} node node_modules/vitest/vitest.mjs run external-network`,
};

/** As in the GitHub job that `init --ci` writes: a user in the group `docker` runs the packed package in its image. */
function asOrdinaryUser(commands: readonly string[]): string {
  const script = ["cd /input/project", ...commands].join("\n");
  return `runuser --user tester -- env --unset=XDG_CACHE_HOME DRILLBOOK_IMAGE=always bash -ec ${shellQuote(script)}`;
}

/** The host is slow, so the workload is smaller than the default. */
function flagsFor(kubernetes: string): string {
  return `--with kubernetes=${kubernetes} --rate 2`;
}

function etcdTutorial(): readonly string[] {
  const page = "docs/tutorials/etcd.md";
  const [, create = "", confirm = "", run = ""] = examplesOf(page, "sh");

  return [create, commandToFillInPlan(page, "restore.plan.yaml"), confirm, `${run} --rate 5`];
}

function kubeadmTutorial(kubernetes: string): readonly string[] {
  const page = "docs/tutorials/kubeadm.md";
  const [create = "", confirm = "", run = "", fixAndRun = ""] = examplesOf(page, "sh");
  const flags = flagsFor(kubernetes);
  const expectFailure = `status=0; ${run} ${flags} || status=$?; test $status = 1`;

  return [create, commandToFillInPlan(page, "etcd-restore.plan.yaml"), confirm, expectFailure, `${fixAndRun} ${flags}`];
}
