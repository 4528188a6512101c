import { expect, test } from "vitest";
import { inventoryOf } from "../../sandbox/cluster/index.ts";
import { describeDiagnostic } from "../../core/index.ts";
import { etcd } from "../../index.ts";
import { accepted, sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { blocksOf, resolvePlan, runbookFromPlan, type RunbookSource, type RunEnv } from "../index.ts";
import { planJsonSchema } from "./plan-file.ts";

const ENV: RunEnv = {
  nodes: ["n1", "n2", "n3"],
  members: ["n1", "n2", "n3"],
  roles: { preparation: [], recovery: ["survivor", "replacement-1", "replacement-2"] },
  files: ["/etc/etcd/pki/ca.crt", "/etc/systemd/system/etcd.service"],
  inventory: inventoryOf({ ...etcd(), commands: ["kubectl ...", "stop ...", "halt ...", "start ..."] }),
};
const sh = (text: string): string => `\n\`\`\`sh\n${text}\n\`\`\`\n`;
const commandsOf = (text: string): string[] =>
  blocksOf(text, "r.md").flatMap(({ commands }) => commands.map((command) => command.text));
const questionsOf = (source: RunbookSource): string =>
  resolvePlan(source, ENV).questions.map(describeDiagnostic).join("\n");
const stepsOf = (source: RunbookSource): string[] =>
  runbookFromPlan(source, resolvePlan(source, ENV), ENV, 1).steps.map(({ command, role }) => `${role}: ${command}`);
const oneBlock = (commands: string, plan = ""): RunbookSource =>
  sourceOf(sh(commands), `steps: [{ block: ${JSON.stringify(commands)}, on: n1 }]\n${plan}`);

test.each([
  ["no language", "```\nrm a\n```"],
  ["a deep list", "1. A\n\n    b. B\n\n          ```\n          rm a\n          ```"],
  ["a quotation", "> ```sh\n> rm a\n> ```"],
  ["an indented block", "Text:\n\n    rm a"],
  ["MkDocs", "!!! note\n    Text\n\n    ```sh title=x\n    rm a\n    ```"],
  ["MDX", "<details>\n```sh\nrm a\n```\n</details>"],
  ["MyST", "````{note}\n```{code-block} bash\n:caption: x\nrm a\n```\n````"],
  ["Windows line ends", "```sh\r\nrm a\r\n```\r\n"],
  ["a prompt and output", sh("$ rm a\nremoved a")],
  ["a comment", sh("# rm b\nrm a")],
  ["a table", sh("rm a\nNAME   READY\netcd-0 1/1")],
  ["settings and an HTML comment", `\`\`\`yaml\nrm b\n\`\`\`\n<!--${sh("rm c")}-->${sh("rm a")}`],
])("finds the command with %s", (_what, text) => expect(commandsOf(text)).toEqual(["rm a"]));

test.each(["a \\\n  b", "a |\n  b", "cat <<E\nkey: x\n$ y\nE", "for a in b; do\n  c\ndone", "a 'b\nc'"])(
  "keeps the lines of %j as one command",
  (text) => expect(commandsOf(sh(text))).toEqual([text]),
);

test.each([
  ["$ cd /\nrm a", ["cd /", "rm a"]],
  ["$ ls\necho 'a: 1' >>b\nfind /a -delete", ["ls", "echo 'a: 1' >>b", "find /a -delete"]],
  ["# rm a\ntool b", ["tool b"]],
  ["# mv a c && \\\n#   rm d\nls -l", ["ls -l"]],
  ["tool --name=<<HOST>>\nrm a", ["tool --name=<<HOST>>", "rm a"]],
  ["etcdctl version\netcdctl version: 3.5.21", ["etcdctl version"]],
])("splits %j into commands", (text, commands) => expect(commandsOf(sh(text))).toEqual(commands));

test("finds commands in a file without fences", () =>
  expect(commandsOf("Notes\n\nservice etcd stop\n\nsystemctl daemon-reload")).toHaveLength(2));

test.each([
  ["rm <data dir>", "", "What is <data dir>?"],
  ["rm $DIR/a\nsource a.env", "", "Nothing sets $DIR"],
  ["echo $PEER_URL", "", "Nothing sets $PEER_URL"],
  ["rm <x>", "values: { <x>: $SURVIVER_NAME }", "Did you mean SURVIVOR?"],
  ["rm <x>", 'values: { <x>: "?" }', "Which value should the drill use for <x>"],
  ["rm <成员名>", "", "What is <成员名>?"],
  ["journalctl -fu etcd", "", "never ends"],
  ["sudo vi a", "", "needs interactive input"],
  ["etcdctl member list", "", "etcdctl needs client certificates"],
  ["etcdutl snapshot restore a.db", "", "No step saves this snapshot"],
  ["$ ls\nremoved a", "", "as sample output"],
])("asks about %j with the plan %j: %s", (commands, plan, question) =>
  expect(questionsOf(oneBlock(commands, plan))).toContain(question),
);

test.each([
  ["sudo rm -rf /a", true],
  ["etcdctl --endpoints a del --prefix /", true],
  ["kubectl -n a delete pod b", true],
  ["microk8s.kubectl delete pod b", true],
  ["etcdctl get a | grep del", false],
])("asks about %j in a read-only block: %s", (command, isAsked) => {
  const source = sourceOf(sh(`ls\n${command}`), "steps: [{ block: ls, on: n1, readOnly: true }]");
  expect(questionsOf(source).includes('deletes something, but the plan says "readOnly"')).toBe(isAsked);
});

test.each([
  ["{ block: rm, on: surviver }", "Did you mean survivor?"],
  ["{ block: rm }", 'Add "on"'],
  ["{ block: mv, on: n1 }", 'No code block contains "mv"'],
  ["{ block: rm, on: n1, if: 'a:b' }", "unknown choice"],
  ["{ block: rm, on: n1 }, { command: rm, skip: x }", "matches 2 commands"],
  ["{ block: rm, on: n1 }, { text: gone, skip: x }", "No paragraph"],
  ["{ block: rm, skip: x }", "has no recovery steps"],
])("refuses the steps [%s]: %s", (entries, message) =>
  expect(questionsOf(sourceOf(sh("rm a\nrm b"), `steps: [${entries}]`))).toContain(message),
);

test("fills in assignments, variables and hosts from the plan", () => {
  const plan = "machines: { db-1: survivor }\nvalues: { A: 1, B: 2 }";
  expect(stepsOf(oneBlock("A=example\nrm $A $B\necho db-1=https://db-1:2380 db-10", plan))).toEqual([
    'n1: A="1"',
    'n1: B="2"; rm $A $B',
    "n1: echo {{SURVIVOR_NAME}}=https://{{SURVIVOR_ADDRESS}}:2380 db-10",
  ]);
});

test("sets a value again after a login that used it", () =>
  expect(stepsOf(oneBlock("ssh $HOST\nexit\nscp $HOST:a .", "values: { HOST: n2 }")).at(-1)).toBe(
    'n1: HOST="n2"; scp $HOST:a .',
  ));

test.each(["oc rsh $POD", "kubectl exec -it $POD -- sh"])(
  "opens the shell of %s when the plan sets its variable",
  (login) => {
    const source = oneBlock(`${login}\nls`, "values: { POD: a }");

    const [loginStep] = runbookFromPlan(source, resolvePlan(source, ENV), ENV, 1).steps;

    expect(loginStep?.text).toContain("mkfifo");
  },
);

test.each([
  "ssh n2 ls",
  "ssh n2 <a.sh",
  "cat a | ssh n2",
  "sudo -i ls",
  "su -c ls",
  "docker exec a sh",
  "echo 'a; ssh n2'",
])("opens no shell for %s", (command) =>
  expect(resolvePlan(oneBlock(`${command}\nrm a`), ENV).plannedCommands[1]?.shells).toEqual([]),
);

test.each([
  ['ssh n2 "journalctl -u etcd -f"', ["endless-command"]],
  ["kubectl get pods -w", ["endless-command"]],
  ["kubectl get pods | grep -w a", []],
  ["etcd --name a", ["endless-command"]],
  ["etcd --name a\n  --data-dir b &", []],
  ["kubectl() { ls; }", ["alias"]],
])("gives the questions about %j the rules %j", (commands, rules) => {
  const { questions } = resolvePlan(oneBlock(commands), ENV);

  expect(questions.map(({ rule }) => rule)).toEqual(rules);
});

test("lists a comment without a command as unreviewed", () =>
  expect(resolvePlan(oneBlock("rm a\n# Replay the changes"), ENV).unreviewed.at(-1)?.text).toContain("Replay"));

test("runs a whole block unchanged on one machine before the next", () => {
  const source = sourceOf(sh("rm a\nsystemctl start etcd"), "steps: [{ block: rm, on: each replacement }]");
  expect(
    runbookFromPlan(source, resolvePlan(source, ENV), ENV, 1).steps.map(({ role, text }) => `${role}: ${text}`),
  ).toEqual([1, 2].flatMap((number) => [`replacement-${number}: rm a`, `replacement-${number}: systemctl start etcd`]));
});

test.each([
  ["[ -d a ] && rm a", "if [ -d a ]; then rm a\nfi"],
  ["docker-compose exec -it a b", "docker-compose exec -i a b"],
  ["docker exec -it a b", "docker exec -i a b"],
])("rewrites %j and marks it as replaced", (text, command) =>
  expect(resolvePlan(oneBlock(text), ENV).plannedCommands).toMatchObject([{ command, how: "replaced" }]),
);

test("makes steps for a snapshot, a paragraph and a second run with other words", () => {
  const plan = `machines: { kv-2: n2, kv-3: n3 }
before: [{ snapshot: /b/a.db, on: "n2, n3" }]
steps: [{ block: rm, on: kv-2 }, { block: rm, on: kv-3, with: { kv-2: kv-3 } }, { text: Wait, on: n1, run: sleep 1 }]`;

  expect(stepsOf(sourceOf(`# Add\n${sh("rm kv-2")}Wait.`, plan))).toEqual([
    "n2: mkdir -p /b && etcdctl snapshot save /b/a.db",
    "n3: mkdir -p /b && scp {{N2_NAME}}:/b/a.db /b/a.db",
    "n2: rm {{N2_NAME}}",
    "n3: rm {{N3_NAME}}",
    "n1: sleep 1",
  ]);
});

const TEXT = `# 恢复\n在所有节点上：${sh("stop a")}然后：${sh("start a")}`;
const CONFIRMED = accepted(sourceOf(TEXT, "steps: [{ block: stop, on: n1 }, { block: start, on: n2 }]"));

test.each([
  ["stop a", "halt b\nsync", "runs"],
  ["然后：", `然后：${sh("rm a")}`, "asks"],
  ["然后：", "# 清理\n然后：", "asks"],
  ["stop a", "stop a\nDone.", "asks"],
  [sh("start a"), "", "asks"],
  [/stop a([^]*)start a/, "start a$1stop a", "asks"],
  ["然后：", "删除数据。\n\n然后：", "shows"],
  ["在所有节点上：", "", "shows"],
  ["stop a", "# on all nodes\nstop a", "shows"],
  ["stop a", "kv-2$ stop a", "shows"],
])("notices when %j becomes %j, and %s", (from, to, expected) => {
  const { questions, unreviewed } = resolvePlan({ ...CONFIRMED, text: TEXT.replace(from, to) }, ENV);
  const withoutQuestions = unreviewed.length > 0 ? "shows" : "runs";

  expect(questions.length > 0 ? "asks" : withoutQuestions).toBe(expected);
});

test.each([
  "sudo ssh n2",
  "ssh -t n2 sudo -i",
  'ssh -t n2 "sudo su -"',
  "cd /tmp && ssh n2",
  "TERM=xterm ssh n2",
  "ssh -o A=b -p 22 n2",
])("runs the next command in the shell that %s opens", (login) => {
  const { questions, plannedCommands } = resolvePlan(oneBlock(`${login}\nrm a`), ENV);
  expect([questions, plannedCommands[1]?.shells]).toEqual([[], [login]]);
});

test("notices a removed prose step, new front matter and a duplicate of a skipped heading", () => {
  const text = `# A${sh("rm a")}Wait.\n# B\nCall.\n`;
  const entries = "steps:\n  - { block: rm, on: n1 }\n  - { text: Wait, on: n1, run: sleep 1 }\nskip: { B: later }";
  const source = accepted(sourceOf(text, entries));
  const withoutWait = { ...source, plan: { ...source.plan, steps: source.plan.steps?.slice(0, 1) } };
  expect(resolvePlan(withoutWait, ENV).unreviewed).toMatchObject([{ text: "Wait." }]);
  expect(questionsOf({ ...CONFIRMED, text: `---\nfirst: rm b\n---\n${TEXT}` })).toContain("is new");
  expect(questionsOf({ ...source, text: `${text}# B${sh("rm b")}` })).toContain("matches the headings on lines");
});

test("matches the published JSON Schema", async () => {
  await expect(`${JSON.stringify(planJsonSchema(), null, 2)}\n`).toMatchFileSnapshot(
    "../../../docs/reference/plan.schema.json",
  );
});
