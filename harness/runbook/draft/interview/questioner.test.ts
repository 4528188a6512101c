import { expect, test, vi } from "vitest";
import { sourceOf } from "../../../../fixtures/in-memory/runbook.ts";
import { parsePlan, resolvePlan, type RunbookSource, type RunEnv } from "../../index.ts";
import { draftPlan, Questioner, type PlanPrompts } from "../index.ts";

const ENV: RunEnv = {
  nodes: ["n1", "n2"],
  members: ["n1", "n2"],
  roles: { preparation: [], recovery: [] },
  hasLoadBalancer: true,
};
const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;

const TYPE_VALUE = "a value that I type";
const TYPE_COMMAND = "run a command that I type";

/** Gives these replies in turn, and fails at any further question. */
function scriptedPrompts(replies: string[], refusals: string[]): PlanPrompts {
  const next = (question: string): string => replies.shift() ?? expect.unreachable(question);

  return {
    choose: async (question, choices) => {
      const reply = next(question);
      const values = choices.map(({ value }) => value);
      return values.find((value) => value.startsWith(reply)) ?? expect.unreachable(`${question} ${values.join("|")}`);
    },
    askUntilValid: async (question, _fallback, findProblem) => {
      while (true) {
        const reply = next(question);
        const problem = findProblem(reply);
        if (problem === undefined) return reply;
        refusals.push(problem);
      }
    },
  };
}

/** Drafts the plan, and answers its questions. The replies that are left then go to the menu of changes. */
async function interview(text: string, replies: string[], earlierPlan: object | null = null) {
  const planOf = (source: RunbookSource) => resolvePlan(source, ENV);
  const refusals: string[] = [];
  const questioner = new Questioner(scriptedPrompts(replies, refusals), ENV, planOf);

  const earlier = sourceOf(text, earlierPlan);
  const withPlan = (planText: string) => ({ ...earlier, ...parsePlan("r.plan.yaml", planText) });

  let source = earlier;
  while (true) {
    source = withPlan(draftPlan(source, "r.md", ENV, planOf));

    let planText = await questioner.askNext(source);
    if (replies.length > 0) planText ??= await questioner.askForChange(source);
    if (planText === undefined) break;

    source = withPlan(planText);
  }

  const { plannedCommands, questions } = planOf(source);
  const steps = plannedCommands.filter(({ how }) => how !== "skipped").map(({ command, on }) => `${on}: ${command}`);
  const open = questions.filter(({ topic }) => topic !== "review").map(({ rule }) => rule);
  return { plan: source.plan, steps, refusals, open };
}

test.for([
  {
    title: "asks once for a placeholder that has two spellings",
    text: `On n1:${sh("rm <old-dir> <OLD_DIR>")}`,
    replies: [TYPE_VALUE, "a"],
    steps: ["n1: rm a a"],
  },
  {
    title: "asks once for a literal member id",
    text: `On n1:${sh("etcdctl member remove 8e9e05c52164694d")}`,
    replies: ["$N2_MEMBER_ID"],
    steps: ["n1: etcdctl member remove {{N2_MEMBER_ID}}"],
  },
  {
    title: "asks nothing more about a block that is not a step",
    text: `On n1:${sh("sync")}Never run this:${sh("rm <a>\nalias e=ls")}`,
    replies: ["not a step"],
    steps: ["n1: sync"],
  },
  {
    title: "skips only the commands with a placeholder that is not a step",
    text: `On n1:${sh("rm <a>\nsync\ncp <a> <b>")}`,
    replies: ["not a step"],
    steps: ["n1: sync"],
  },
  {
    title: "asks for each block if the unnamed machine differs",
    text: sh("rm a") + sh("rm b"),
    replies: ["it differs", "n1", "n2"],
    steps: ["n1: rm a", "n2: rm b"],
  },
  {
    title: "asks once about a block whose text names another host",
    text: `Pack it for n2:${sh("gzip a")}`,
    replies: ["n1"],
    steps: ["n1: gzip a"],
  },
  {
    title: "runs a section with its steps in prose, once the user says so",
    text: `# R\n## Back up the data\nOn n1:${sh("rm a")}On n1, wait ten seconds.\n## Restore\nOn n2:${sh("rm b")}`,
    replies: ["yes", TYPE_COMMAND, "sleep 10"],
    steps: ["n1: rm a", "n1: sleep 10", "n2: rm b"],
  },
  {
    title: "asks where the backup is",
    text: `On n1:${sh("etcdutl snapshot restore /b/a.db")}`,
    replies: ["type", "/c/a.db", "type", "n2", "run it as written"],
    steps: ["n2: etcdctl snapshot save /c/a.db", "n1: etcdutl snapshot restore /b/a.db"],
  },
  {
    title: "takes a value from an earlier command, and a host for the load balancer",
    text: `On n1:${sh("kubeadm token create\nsync")}On n2:${sh("kubeadm join api.example.com:6443 --token <token>")}`,
    replies: ["load balancer", "what an earlier", "line 4"],
    steps: [
      "n1: kubeadm token create",
      "n1: sync",
      "n2: kubeadm join {{LOAD_BALANCER_ADDRESS}}:6443 --token {{SAVED_TOKEN_OUTPUT}}",
    ],
  },
  {
    title: "changes a guess on request",
    text: `On etcd-1:${sh("rm a\nrm b")}`,
    replies: ["a machine", "etcd-1", "n2", "a step", "line 4", "not a step"],
    steps: ["n2: rm b"],
  },
  {
    title: "adds a paragraph that the draft has missed",
    text: `On n1:${sh("rm a")}Danach kurz warten.\n\nOn n1:${sh("rm b")}`,
    replies: ["a paragraph", "line 7", TYPE_COMMAND, "sleep 5", "n2"],
    steps: ["n1: rm a", "n2: sleep 5", "n1: rm b"],
  },
])("$title", async ({ replies, steps, text }) => {
  expect(await interview(text, replies)).toMatchObject({ steps, open: [] });
});

test("asks once about all checks before the first change", async () => {
  const text = `On n1:${sh("etcdctl endpoint health\netcdctl member list")}${sh("ls /b\nsystemctl is-active etcd\ncp a b")}`;
  const { plan } = await interview(text, ["yes"]);

  expect(plan.steps?.map(({ mayFail }) => mayFail)).toEqual([true, undefined, true]);
});

test("does not ask again what the plan has answered, or what the user has postponed", async () => {
  const earlierPlan = { values: { "<a>": "1" }, steps: [{ block: "rm", on: "n1" }] };
  const { plan } = await interview(sh("rm <a> <b>"), ["(decide later)"], earlierPlan);

  expect(plan.values).toEqual({ "<a>": "1", "<b>": "?" });
});

test("refuses a reply at its prompt if the plan could not run with it", async () => {
  const replies = ["several", "n1, n7", "n1, n2", TYPE_COMMAND, "nano a", "if true", "touch a"];
  const { refusals, steps } = await interview(sh("vi a"), replies);

  expect(refusals.join("\n")).toMatch(/n7.*\n.*interactive.*\n.*cannot be parsed/);
  expect(steps).toEqual(["n1, n2: touch a"]);
});

test("asks where a step has gone if its paragraph or command was reworded", async () => {
  const earlierPlan = {
    steps: [
      { text: "Wait a moment", on: "n1", run: "sleep 5" },
      { block: "sync", on: "n1" },
      { command: "less log", skip: "only for reading" },
    ],
    reviewed: {},
  };
  const { steps } = await interview(`Pause briefly.${sh("sync\ncat log")}`, ["line 1", "line 5"], earlierPlan);

  expect(steps).toEqual(["n1: sleep 5", "n1: sync"]);
});

test.for([
  { entry: { block: "sync", on: "n1" }, problem: "Entries must follow the runbook's order." },
  { entry: { text: "Wait", skip: "not a step" }, problem: '"Wait" matches lines 1, 3.' },
])("says why $entry does not fit, if the runbook has not changed", async ({ entry, problem }) => {
  const source = sourceOf(`Wait here.\n\nWait there.${sh("sync")}`, { steps: [{ block: "sync", on: "n1" }, entry] });
  const prompts = scriptedPrompts(["(decide later)"], []);
  const choose = vi.spyOn(prompts, "choose");

  await new Questioner(prompts, ENV, (edited) => resolvePlan(edited, ENV)).askNext(source);

  expect(choose).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(problem), expect.anything());
});

test("refuses a typed command that leaves its question open, and lets the user change the machine instead", async () => {
  const earlierPlan = { before: [{ snapshot: "/b/a.db", on: "n1" }], steps: [{ block: "restore", on: "each member" }] };
  const restore = "etcdutl snapshot restore /b/a.db";
  const replies = [TYPE_COMMAND, restore, "", "(decide later)", "a step", "line 4", "run it on other", "n1"];

  const { open, refusals } = await interview(sh(restore), replies, earlierPlan);

  expect(refusals).toEqual([expect.stringContaining("Only one machine saves")]);
  expect(open).toEqual([]);
});
