import fc from "fast-check";
import { expect, test } from "vitest";
import { bindingJsonSchema, type Binding, type RunbookSource } from "./binding.ts";
import { lint } from "./lint.ts";
import { stepsOf } from "./runbook.ts";
import { runbookFromPlan } from "./steps.ts";
import { resolvePlan, type RunEnv } from "./values.ts";

const SITE: RunEnv = {
  nodes: ["n1", "n2", "n3"],
  members: ["n1", "n2", "n3"],
  roles: { preparation: [], recovery: ["survivor", "replacement-1", "replacement-2"] },
  files: ["/etc/etcd/pki/ca.crt"],
  hasProgram: (name) => name !== "aws",
};
const ON = { on: "n1" };
const sh = (text: string): string => `\n\`\`\`sh\n${text}\n\`\`\`\n`;
const source = (text: string, binding: Binding): RunbookSource => ({
  file: "r.md",
  text,
  binding,
  bindingFile: null,
  scripts: {},
});
const rows = (text: string, binding: Binding = ON): string[] =>
  resolvePlan(source(text, binding), SITE).rows.map(
    ({ command, shells, on }) => `${[on ?? "?", ...shells].join(" > ")}: ${command}`,
  );
const open = (text: string, binding: Binding = ON): string =>
  resolvePlan(source(text, binding), SITE)
    .questions.map(({ message }) => message)
    .join("\n");
const steps = (text: string, binding: Binding = ON): string[] => {
  const read = source(text, binding);
  return stepsOf(runbookFromPlan(read, resolvePlan(read, SITE), SITE, 1)).map((step) => `${step.role}: ${step.text}`);
};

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
  ["root's prompt", "```console\n# rm a\nremoved a\n```"],
  ["a comment", sh("# rm b\nrm a")],
  ["a table", sh("rm a\nNAME   READY\netcd-0 1/1")],
  ["settings and an HTML comment", `\`\`\`yaml\nrm b\n\`\`\`\n<!--${sh("rm c")}-->${sh("rm a")}`],
])("the command is found with %s", (_what, text) => expect(rows(text)).toEqual(["n1: rm a"]));

test.each([
  `<TabItem value="A">${sh("rm a")}</TabItem>\n<TabItem value="B">${sh("rm b")}</TabItem>`,
  '=== "A"\n    ```\n    rm a\n    ```\n=== "B"\n    ```\n    rm b\n    ```',
  `\`\`\`\`{tab-item} A${sh("rm a")}\`\`\`\`\n\`\`\`\`{tab-item} B${sh("rm b")}\`\`\`\``,
])("a tab must be chosen: %j", (tabs) => {
  expect(open(`# H\n${tabs}`)).toBe('Choose a tab: "H > A" or "H > B".');
  expect(rows(`# H\n${tabs}`, { ...ON, follow: "H > B" })).toEqual(["n1: rm b"]);
});

test.each(["a \\\n  b", "a |\n  b", "cat <<E\nkey: x\n$ y\nE", "for a in b; do\n  c\ndone", "a 'b\nc'"])(
  "%j is one command",
  (text) => expect(rows(sh(text))).toEqual([`n1: ${text}`]),
);

test.each([
  ["On etcd-1, run:", "survivor"],
  ["Log in to `etcd-2`. Then run:", "replacement-1"],
  ["On etcd-1 and etcd-2:", "survivor, replacement-1"],
  ["On etcd-1, copy it to etcd-2:", "survivor"],
  ["**etcd-2:**", "replacement-1"],
  ["## Clean up on all nodes", "each member"],
  ["Copy it to etcd-2:", "?"],
  ["On etcd-10:", "?"],
  ["On etcd-2 and etcd-3:", "?"],
  ["On all nodes except etcd-1:", "?"],
  ["Never run this on etcd-1:", "?"],
  ["When it is up on etcd-1, run on etcd-2:", "?"],
  ["## On etcd-1\nOn the other nodes:", "?"],
])("%j names %s", (words, machine) => {
  const machines = { "etcd-1": "survivor", "etcd-2": "replacement-1", "all nodes": "each member" };
  expect(rows(words + sh("rm a"), { machines })).toEqual([`${machine}: rm a`]);
});

test("prompts and comments name machines, and `on` never overrides the runbook's words", () => {
  const binding = { ...ON, machines: { a1: "n2" } };
  expect(rows(sh("[root@a1 ~]# rm a\nb1$ rm b"), binding)).toEqual(["n2: rm a", "?: rm b"]);
  expect(rows(sh("rm a\n# on a1\nrm b\nrm c"), binding)).toEqual(["n1: rm a", "n2: rm b", "n2: rm c"]);
  expect(rows(`On a1:${sh("rm a")}Then:${sh("rm b")}`, binding)).toEqual(["n2: rm a", "?: rm b"]);
});

test("an entered shell lasts until exit; after a heading its machine is asked for", () => {
  expect(rows(sh("ssh n2\nsudo su") + sh("rm a\nexit\nexit\nrm b"))).toEqual([
    "n1: ssh n2",
    "n1 > ssh n2: sudo su",
    "n1 > ssh n2 > sudo su: rm a",
    "n1 > ssh n2 > sudo su: exit",
    "n1 > ssh n2: exit",
    "n1: rm b",
  ]);
  expect(rows(`${sh("ssh n2")}# Next${sh("rm a")}`).at(-1)).toBe("?: rm a");
});

test.each<[string, Binding, string | RegExp]>([
  ["Just words.", ON, "has no step"],
  [sh("rm a"), {}, "names no machine"],
  [sh("rm a"), { on: "surviver" }, "Did you mean survivor?"],
  [`# B${sh("rm a")}# R${sh("rm b")}`, { on: "survivor", before: "B" }, 'Before the fault: unknown machine "survivor"'],
  [sh("rm <data dir>"), ON, "What is <data dir>?"],
  [sh("rm $DIR/a"), ON, "Nothing sets $DIR"],
  [sh("a$ D=1\nb$ rm $D"), { machines: { a: "n1", b: "n2" } }, "Nothing sets $D"],
  [sh("rm <x>"), { ...ON, values: { "<x>": "$SURVIVER_NAME" } }, "Did you mean SURVIVOR?"],
  [sh("journalctl -fu etcd"), ON, "never ends"],
  [sh("sudo vi a"), ON, "waits for a person"],
  [sh("aws s3 cp a b"), ON, 'no program "aws"'],
  [sh("scp a db-7:/tmp"), ON, 'meant by "db-7"'],
  [sh("etcdctl --cacert /ssl/ca.pem get a"), ON, "no /ssl/ca.pem"],
  [`${sh("rm a")}Repeat this for the third member.`, ON, "has no command"],
  [`${sh("rm a")}Then run \`rm b\`.`, ON, "command in the sentence"],
  [`${sh("rm a")}Alternatively:${sh("rm b")}`, ON, "leaves a choice"],
  [sh("rm a\nrm b"), { ...ON, skip: { rm: "x" } }, "fits lines 3, 4"],
  [sh("ls\nrm -r old\nrm -r older"), { ...ON, skip: { "rm -rf old": "x" } }, /nearest:\n +line 4: .*\n +line 5: /],
  [
    `# Recovering${sh("rm a")}`,
    { follow: "Recovery", skip: { a: "b" } },
    /^There is no heading "Recovery". The nearest:\n +line 1: # Recovering$/,
  ],
])("%j with %j is refused: %s", (text, binding, why) => expect(open(text, binding)).toMatch(why));

test("values replace assignments, set variables, and turn hosts into machines", () => {
  const binding = { ...ON, machines: { "db-1": "survivor" }, values: { A: "1", B: "2" } };
  expect(rows(sh("A=example\nrm $A $B\necho db-1=https://db-1:2380 db-10"), binding)).toEqual([
    'n1: A="1"',
    'n1: B="2"; rm $A $B',
    "n1: echo {{SURVIVOR_NAME}}=https://{{SURVIVOR_ADDRESS}}:2380 db-10",
  ]);
});

test("attributes and a binding give the same plan", () => {
  const marked = resolvePlan(source("```sh step=a on=survivor\nrm a\nrm b\n```", {}), SITE);
  expect(marked.rows).toHaveLength(2);
  expect(resolvePlan(source("```sh\nrm a\nrm b\n```", { on: "survivor" }), SITE)).toEqual(marked);
});

test("a block runs whole on one machine after another; the starts wait for the quorum together", () => {
  expect(steps(sh("rm a\nsystemctl start etcd"), { on: "each replacement" })).toEqual([
    "replacement-1: rm a",
    "replacement-1: systemctl start --no-block etcd",
    "replacement-2: rm a",
    "replacement-2: systemctl start etcd",
    expect.stringMatching(/^replacement-1: while .* activating/),
  ]);
});

test("a health check may fail in the diagnosis, but not after the first change", () => {
  const [diagnosis, , check] = steps(sh("etcdctl endpoint health\nrm a\netcdctl endpoint health"));
  expect(diagnosis).toContain("||");
  expect(check).toBe("n1: etcdctl endpoint health");
});

test.each([
  ["NODE=ncn-mxxx", "example-value"],
  ["talosctl -n <IP> get a\ntalosctl -n IP get b", "placeholder"],
  ["etcdctl –w table", "typographic-dash"],
])("lint: %j", (text, rule) => expect(lint(sh(text), "r.md")).toMatchObject([{ rule }]));

test("whatever the text, a command without a machine is asked about", () => {
  const line = fc.oneof(
    fc.string(),
    fc.constantFrom("```", "```sh", "# H", "1. On a1:", "rm a \\", "ssh a1", "exit", "    ls a"),
  );
  fc.assert(
    fc.property(fc.array(line, { size: "medium" }), (lines) => {
      const plan = resolvePlan(source(lines.join("\n"), {}), SITE);
      expect(plan.questions.length > 0 || plan.rows.every(({ on }) => on !== null)).toBe(true);
    }),
  );
});

const HOSTS = { machines: { "etcd-1": "survivor", "etcd-2": "replacement-1", "etcd-3": "replacement-2" } };

test.each([
  ["Then:", "survivor"],
  ["Copy it to etcd-2 and etcd-3:", "survivor"],
  ["On etcd-1, add etcd-2:", "survivor"],
  ["On etcd-2 & etcd-3:", "replacement-1, replacement-2"],
  ["On bravo:", "?"],
  ["Now wipe etcd-2:", "?"],
  ["Now wipe db-7:", "?"],
  ["The two failed nodes must be emptied:", "?"],
  ["Then everywhere:", "?"],
  ["Once it runs on etcd-1, wipe etcd-2:", "?"],
  ["On etcd-2 (and likewise etcd-3):", "?"],
])("after a block on etcd-1, %j is on %s", (words, machine) => {
  const text = `On etcd-1:${sh("ls")}${words}${sh("rm a")}`;
  expect(rows(text, HOSTS).at(-1)).toBe(`${machine}: rm a`);
  const asked = resolvePlan(source(text, HOSTS), SITE).questions.flatMap(({ answer }) => answer?.[1] ?? []);
  const machines = { ...HOSTS.machines, ...Object.fromEntries(asked.map((key) => [key, "n3"])) };
  expect(rows(text, { machines }).at(-1)).toBe(`${machine.replace("?", "n3")}: rm a`);
});

test.each(['\n```sh title="etcd-2"\nrm a\n```', sh("# --- etcd-2 ---\nrm a"), sh("$ ssh etcd-1\nroot@etcd-2:~# rm a")])(
  "%j is on etcd-2",
  (block) => expect(rows(`On etcd-1:${sh("ls")}${block}`, HOSTS).at(-1)).toBe("replacement-1: rm a"),
);

test.each([
  ["$ cd /\nrm a", ["cd /", "rm a"]],
  ["tool a\n$ ls", ["tool a", "ls"]],
  ["Systemctl stop a", ["Systemctl stop a"]],
  ["# rm a\ntool b", ["tool b"]],
  ["etcdctl version\netcdctl version: 3.5.21", ["etcdctl version"]],
])("the commands of %j", (text, commands) => expect(rows(sh(text))).toEqual(commands.map((one) => `n1: ${one}`)));

test.each([
  "Run `rm b`, then:",
  "Afterwards you must run `rm b`.",
  "Edit the settings, then restart:",
  "Wait ten seconds, then:",
  "- `rm b`",
  "| 1 | `rm b` |",
  "<pre>rm b</pre>",
])("%j is a step of its own, and its answer leaves the block in the plan", (words) => {
  const text = words + sh("sync");
  const quote = resolvePlan(source(text, ON), SITE).questions[0]?.answer?.[1] ?? "not asked";
  expect(rows(text, { ...ON, do: { [quote]: "ls" } })).toEqual(["n1: ls", "n1: sync"]);
});

test.each([
  [`**Never** run this:${sh("rm a")}`, "not for every recovery"],
  [`1. Set these:\n   \`\`\`ini\n   A=1\n   \`\`\`\n   \`\`\`\n   sync\n   \`\`\``, "gives settings"],
  [`The file must contain:${sh("ETCD_INITIAL_CLUSTER_STATE=existing")}`, "gives settings"],
  [sh("etcdutl snapshot restore a.db"), "No step saves this snapshot"],
  [sh("rm -rf /var/lib/etcd/prod"), "not in /var/lib/etcd/prod"],
  [sh("h=n1; ssh $h.example.org ls"), "no domain"],
  [`**db1:**${sh("ls")}`, 'meant by "db1"'],
  [`# Rollback${sh("rm a")}`, "would run too"],
  [sh("for h in db-1 db-2; do scp a $h:; done"), '"db-2"'],
  [sh("rm -rf /data/etcd/*"), "not in /data/etcd"],
  [sh("etcdctl member add a --peer-urls=http://n1:2380"), "https://"],
])("%j is asked about", (text, why) => expect(open(text)).toContain(why));

test.each([
  [{ "/a": "/b" }, "as written"],
  [{ rm: "echo" }, "replaced"],
  [{ "-rf": "-f" }, "replaced"],
  [{ "/a": "/b; ls" }, "replaced"],
])("with the values %j a step counts as %s", (values, how) =>
  expect(resolvePlan(source(sh("rm -rf /a"), { ...ON, values }), SITE).rows).toMatchObject([{ how }]),
);

test.each([sh('A="--a=1\n  --b=2"'), "a –take-it-all– step"])("no lint: %j", (text) =>
  expect(lint(text, "r.md")).toEqual([]),
);

test("a section is repeated with other words, on the machine that they name", () => {
  const text = `# Add\nOn etcd-1:${sh("add etcd-2")}On etcd-2:${sh("rm a")}# Next\nRepeat this for etcd-3.`;
  const binding = { ...HOSTS, do: { "Repeat this": { repeat: "Add", with: { "etcd-2": "etcd-3" } } } };
  expect([open(text, binding), rows(text, binding).slice(2)]).toEqual([
    "",
    ["survivor: add {{REPLACEMENT_2_NAME}}", "replacement-2: rm a"],
  ]);
});

test("the published schema is that of the code", async () => {
  await expect(`${JSON.stringify(bindingJsonSchema(), null, 2)}\n`).toMatchFileSnapshot(
    "../../docs/binding.schema.json",
  );
});

test("an address is asked about wherever it stands, unless a host table names its machine", () => {
  const text = sh("echo etcd-b 10.0.0.2 127.0.0.1 10.0.0.0/8");
  const binding = { ...ON, machines: { "etcd-b": "n2" } };
  expect(open(text, binding)).toBe('Which machine is meant by "10.0.0.2"?');
  const withTable = `| etcd-b | \`10.0.0.2\` |\n${text}`;
  expect(open(withTable)).toBe('Which machine is meant by "etcd-b" (10.0.0.2)?');
  expect(rows(withTable, binding)).toEqual(["n1: echo {{N2_NAME}} {{N2_ADDRESS}} 127.0.0.1 10.0.0.0/8"]);
});

test("an introduction that places all commands leaves one question", () => {
  const text = `Run everything from the bastion.\n# A${sh("rm a")}# B${sh("rm b")}`;
  expect(resolvePlan(source(text, {}), SITE).questions).toMatchObject([{ answer: ["on"], suggestion: "workstation" }]);
});

test("a section for when things go wrong is left out of the suggested headings", () => {
  const text = `# Title\nText.\n## Restore${sh("rm a")}## If it does not join${sh("rm b")}`;
  expect(resolvePlan(source(text, ON), SITE).questions).toMatchObject([
    { answer: ["follow"], suggestion: ["Restore"] },
  ]);
});

test.each([
  ["Run `systemctl start etcd`, and wait 10 seconds.", "systemctl start etcd\nsleep 10"],
  ["Wait 1 minute. Then run `systemctl start etcd`.", "sleep 60\nsystemctl start etcd"],
  ["Run `systemctl start etcd` and wait until it has joined.", undefined],
])("a suggested command drops no wait: %s", (text, suggestion) => {
  expect(resolvePlan(source(text, ON), SITE).questions).toMatchObject([{ suggestion }]);
  const how = (run: string): unknown => resolvePlan(source(text, { ...ON, do: { systemctl: run } }), SITE).rows[0]?.how;
  expect([how("systemctl start etcd"), how(suggestion ?? "true")]).toEqual([
    "replaced",
    suggestion ? "as written" : "replaced",
  ]);
});

test("a host in a remark is no target, and one in a list is a question", () => {
  const binding = { machines: { "kv-1": "n1", "kv-2": "n2" } };
  expect(rows(`On kv-1 (etcd refuses until kv-2 has joined):${sh("rm a")}`, binding)).toEqual(["n1: rm a"]);
  expect(rows(`On kv-1 (and kv-2 once it is up):${sh("rm a")}`, binding)).toEqual(["?: rm a"]);
});

test("a block of settings is applied as the runbook has it now", () => {
  const text = (block: string): string => `Set these in /etc/x:\n\`\`\`ini\n${block}\n\`\`\``;
  const binding = { ...ON, do: { "Set these": "apply these settings" } };
  expect(rows(text("ETCD_NAME=typo"), binding).join()).toContain("\nETCD_NAME=typo\n");
  expect(open(text("something else"), binding)).toContain("needs a file in /etc and a block of settings");
});
