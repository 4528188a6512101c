import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/in-memory/runbook.ts";
import { callsIn, parsePlan, resolvePlan, type RunEnv } from "../index.ts";
import { draftPlan, findEtcdCalls, lint, type DraftChoices } from "./index.ts";

const ENV: RunEnv = {
  nodes: ["n1", "n2", "n3"],
  members: ["n1", "n2", "n3"],
  roles: { preparation: [], recovery: ["survivor", "replacement-1", "replacement-2"] },
};
const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;
const draft = (text: string, choices?: DraftChoices) =>
  parsePlan(
    "r.plan.yaml",
    draftPlan(sourceOf(text, null), "r.md", ENV, (source) => resolvePlan(source, ENV), choices),
  ).plan;

test.each([
  ["On etcd-1, copy it to etcd-2:", { on: "etcd-1" }],
  ["On S2 and S3, remove the data:", { on: "S2, S3" }],
  ["Now from a healthy node, add it:", { on: "a healthy node" }],
  ["For each member, restore the snapshot:", { on: "each member" }],
  ["**etcd-2:**", { on: "etcd-2" }],
  [`**Control Plane:**${sh("rm b")}**Worker Node:**\n\n1. Reset it`, { on: "Worker Node" }],
  ["## Workers", { on: "Workers" }],
  ["## Clean up on all nodes", { on: "all nodes" }],
  ["On all nodes, at the same time in three terminals:", { parallel: "machines" }],
  ["On all nodes, one at a time:", { parallel: "never" }],
  ["This should not run on all nodes at the same time:", { parallel: "never" }],
  ["Don't do this in parallel. On all nodes:", { parallel: "never" }],
  ["Do not wait for one node; start all nodes at the same time:", { parallel: "machines" }],
  [`## Stop\nOn etcd-1:${sh("rm b")}Then:`, { on: "?" }],
  [`## Stop\nOn all nodes:${sh("rm b")}On etcd-a, clean up:`, { on: "etcd-a" }],
  [`## Stop\nOn all nodes:${sh("scp a bravo:")}On Bravo, clean up:`, { on: "bravo" }],
  [`## On all nodes\nOn etcd-1:${sh("rm b")}Then:`, { on: "?" }],
  [`## On all nodes\nFirst:${sh("rm b")}Then:`, { on: "all nodes" }],
  ["## On all nodes\nOnly n1 needs this:", { on: "?" }],
  ["On the other two:", { on: "the other two" }],
  ["On n1, then on n2:", { on: "n1, n2" }],
  ["On n1 as well as n2:", { on: "?" }],
  ["On n1 to n3:", { on: "?" }],
  ["Run it on n1. Repeat it on n2:", { on: "?" }],
  [`## Stop\nOn etcd-1:${sh("rm b")}## Clean`, { on: "the unnamed machine" }],
  [`## Stop${sh("rm c")}On etcd-1:${sh("rm b")}## Clean`, { on: "the unnamed machine in Clean" }],
  [`## Stop${sh("ssh etcd-1 rm b")}Then:`, { on: "the unnamed machine" }],
  ["The command must fail:", { expect: "failure" }],
  ["**Never** run this:", { on: "?" }],
  [`Log in:${sh("ssh etcd-1")}Stop the member of cluster2:`, { on: "same shell" }],
  [`# R\n## Restore\n### Log in${sh("ssh etcd-1")}### Clean`, { on: "same shell" }],
  ["D1/D2 决策后：", { on: "the unnamed machine" }],
])("drafts the block after %j with %j", (words, fields) =>
  expect(draft(words + sh("rm a")).steps?.at(-1)).toMatchObject(fields),
);

test.each([
  ["Then run the playbook `recover.yml`.", "?"],
  ["This restores nothing yet; you need to restart etcd on all masters.", "?"],
  ["2. Make sure you work out the list of members.", "?"],
  ["Finally, clean up with `rm -rf /a` on all nodes.", "?"],
  ["Wait ten minutes.", "?"],
  ["`./etcdctl member add a`", "./etcdctl member add a"],
  ["`TMPDIR=/b etcdutl defrag`", "TMPDIR=/b etcdutl defrag"],
  ["`/opt/bin/etcdctl defrag`", "/opt/bin/etcdctl defrag"],
  ["`kvctl repair --all`", "?"],
  ["1. [Stop the members](#stop)", undefined],
])("drafts the paragraph %j with run: %j", (words, run) => expect(draft(sh("ls") + words).steps?.[1]?.run).toBe(run));

test.each([
  ["etcd-join --peer <PEER_URL>", "$PEER_URL"],
  ["etcdctl member add a \\\n  --peer-urls=<PEER_URL>", "?"],
])("drafts <PEER_URL> in %j as %s", (command, value) => expect(draft(sh(command)).values?.["<PEER_URL>"]).toBe(value));

test.each([
  [sh("sudo microk8s remove-node --force <host>"), "?"],
  [sh("microk8s.remove-node <host>"), "?"],
  [sh("kubectl drain <host>") + sh("kubectl delete node <host>"), "?"],
  [sh("etcdctl member remove $(etcdctl member list | grep <host> | cut -d, -f1)"), "?"],
  [sh("etcdctl --endpoints <host>:2379 member remove 1"), "$NODE_NAME"],
])("drafts <host> around the removal in %j as %s", (text, value) => expect(draft(text).values?.["<host>"]).toBe(value));

test("suggests no machine for blocks that name none, even if there is one member", () => {
  const env = { ...ENV, nodes: ["n1"], members: ["n1"] };
  const text = `## Stop${sh("rm a")}## Check${sh("kubectl get nodes")}`;
  const planText = draftPlan(sourceOf(text, null), "r.md", env, (source) => resolvePlan(source, env));

  expect(parsePlan("r.plan.yaml", planText).plan.machines).toEqual({
    "the unnamed machine": "?",
    "the unnamed machine with kubectl": "?",
  });
});

const ONE_FAILED: RunEnv = { ...ENV, roles: { preparation: [], recovery: ["failed", "healthy"] } };

function draftForFailedMember(text: string, plan: object | null = null) {
  const planText = draftPlan(sourceOf(text, plan), "r.md", ONE_FAILED, (source) => resolvePlan(source, ONE_FAILED));
  return parsePlan("r.plan.yaml", planText).plan;
}

test.each([
  ["<id>", "$FAILED_MEMBER_ID"],
  ["<MEMBER_ID>", "$FAILED_MEMBER_ID"],
  ["<broken-member-id>", "$FAILED_MEMBER_ID"],
  ["<HEALTHY_MEMBER_ID>", "?"],
  ["<leader-id>", "?"],
  ["<CLUSTER_ID>", "?"],
])("drafts the id %s as %s", (name, value) => {
  expect(draftForFailedMember(sh(`etcdctl member remove ${name}`)).values?.[name]).toBe(value);
});

test.each([
  ["a healthy node", "healthy"],
  ["one of the healthy nodes", "healthy"],
  ["all nodes", "each member"],
  ["both healthy nodes", "?"],
  ["the surviving members", "?"],
  ["the two broken hosts", "?"],
  ["each healthy node", "?"],
])("drafts the machine for %j as %s", (words, machine) => {
  expect(draftForFailedMember(`On ${words}:${sh("sync")}`).machines?.[words]).toBe(machine);
});

test("inserts new blocks among the steps in prose in the order of the text", () => {
  const text = `Drain it.${sh("echo a")}${sh("echo b")}Pause.${sh("echo c")}${sh("echo d")}Resume.`;
  const { steps = [] } = draftForFailedMember(text, {
    steps: [
      { text: "Drain", on: "n1", run: "true" },
      { block: "echo b", on: "n1" },
      { text: "Pause", on: "n1", run: "true" },
      { text: "Resume", on: "n1", run: "true" },
    ],
  });

  const quotes = steps.map((entry) => entry.block ?? entry.text);
  expect(quotes).toEqual(["Drain", "echo a", "echo b", "Pause", "echo c", "echo d", "Resume"]);
});

test("keeps a command's new entry below its block if the next block is new too", () => {
  const text = sh("alias e=ls") + sh("echo a");
  const { steps } = draftForFailedMember(text, { steps: [{ block: "alias", on: "n1" }] });

  expect(steps).toMatchObject([{ block: "alias" }, { run: "?" }, { block: "echo a" }]);
});

test("skips sample output, and asks about a rollback and all tabs but the last", () => {
  const tab = (name: string): string => `{{< tab header="${name}" lang="bash" >}}\nrm ${name}\n{{< /tab >}}\n`;
  const { skip, steps } = draft(
    `# R\n${tab("old")}${tab("new")}\nIt prints:\n\`\`\`\nnode/a cordoned\n\`\`\`\n## Rollback${sh("rm b")}`,
  );

  expect(skip).toEqual({ "R > old": "?", Rollback: "?" });
  expect(steps).toMatchObject([{ block: "rm new" }, { skip: "sample output" }]);
});

const fenced = (language: string, text: string): string => sh(text).replace("sh", language);

test.each([
  ["sql", "Note the output of:", "SELECT pg_promote();"],
  ["js", "In mongosh:", "rs.stepDown()"],
  ["yaml", "Apply:", "kind: Job"],
  ["", "In the client:", "DROP DATABASE shop;"],
  ["", "Then:", "valkey-cli flushall"],
  ["sh", "Then:", "# copy the dump back"],
])("asks what to run for a %j block after %j with %j", (language, words, code) => {
  const text = `On n1:${sh("sync")}${words}${fenced(language, code)}`;
  const plan = draft(text);

  expect(plan.steps?.[1]).toMatchObject({ run: "?" });
  expect(resolvePlan(sourceOf(text, plan), ENV).plannedCommands[1]?.command).toBe("?");
});

test.each([
  ["log", "", "ready to serve"],
  ["text", "", "NAME   READY\ndb-0   1/1"],
  ["json", "You should see:", "[]"],
])("skips a %j block after %j with %j as sample output", (language, words, code) => {
  expect(draft(sh("sync") + words + fenced(language, code)).steps?.[1]?.skip).toBe("sample output");
});

test.each([
  ["kubectl exec -it tools -- bash", "kubectl exec db-0 -- sync", "?"],
  ["sudo docker exec -it tools sh", "docker restart db", "?"],
  ["kubectl exec -it tools -- bash", "rm a", "same shell"],
  ["ssh n1", "kubectl exec db-0 -- sync", "same shell"],
  ["sudo -i", "sudo rm a", "same shell"],
  ["sudo -i", "DIR=/a", "same shell"],
])("drafts after the login %j for %j on: %s", (login, command, on) => {
  expect(draft(sh(login) + sh(command)).steps?.[1]?.on).toBe(on);
});

test("chooses the restore that also starts etcd, and asks about routine checks", () => {
  const restore = "etcdutl snapshot restore a.db";
  const text = `# R\n## 1. Routine checks${sh("ls")}## 2. Simple${sh(restore)}## 3. Whole${sh(`${restore}\nsystemctl start etcd`)}`;
  expect(draft(text)).toMatchObject({
    skip: { "1. Routine checks": "?", "2. Simple": "?" },
    before: [{ snapshot: "?", on: "?" }],
  });
});

test.each([
  ["Copy it to each member:", "scp a $HOST:", { run: "?" }],
  ["Start them:", "etcd --name m1 &\netcd --name m2 &", { on: "m2" }],
  ["On each node, look:", "ssh n1 ls\nssh n2 ls", { on: "workstation" }],
  [`${sh("kubectl get a")}Then:`, "rm -r /var/lib/etcd", { on: "the unnamed machine" }],
])("drafts the last entry for the prose %j and the block %j with %j", (words, commands, fields) =>
  expect(draft(words + sh(commands)).steps?.at(-1)).toMatchObject(fields),
);

test.each([
  ["systemctl start etcd", "etcdctl endpoint health", "2m"],
  ["mv /root/*.yaml /etc/kubernetes/manifests/", "ssh n1 'kubectl get pods' | grep Running", "2m"],
  ["systemctl restart kubelet", "rm a\ncurl -f https://n1:6443/readyz", "2m"],
  ["mv /etc/kubernetes/manifests/*.yaml /root", "kubectl get pods", undefined],
  ["systemctl start etcd", "kubectl delete pod a", undefined],
  ["systemctl start etcd", "kubectl get pods -o name | xargs kubectl delete", undefined],
  ["systemctl start etcd", "./check.sh", undefined],
  ["systemctl start etcd", "systemctl status etcd", undefined],
])("drafts after %j for %j the retry %s", (first, second, retry) =>
  expect(draft(sh(first) + sh(second)).steps?.at(-1)?.retry).toBe(retry),
);

test.each([
  ["systemctl status etcd", "?"],
  ["pgrep etcd", "?"],
  ["etcdctl member remove $ID", undefined],
])("never decides that %j may fail", (command, mayFail) => {
  expect(draft(sh("systemctl stop etcd") + sh(command)).steps?.at(-1)?.mayFail).toBe(mayFail);
});

test("runs all subsections of the backup before the fault", () => {
  const backup = `## Backup\n### Prepare${sh("mkdir /b")}### Save${sh("etcdctl snapshot save /b/a.db")}### Copy${sh("scp /b/a.db n2:")}`;
  const { before, skip } = draft(`# R\n${backup}## Restore${sh("etcdutl snapshot restore /b/a.db")}`, { backup: 12 });

  expect(before?.map((entry) => entry.backup)).toEqual([undefined, true, undefined]);
  expect(skip).toBeUndefined();
});

test("asks about a section that mentions a backup, even if the backup is chosen", () => {
  const text = `# R\n## Back up the damaged data${sh("systemctl stop etcd")}## Restore${sh("sync")}`;

  expect(draft(text, { backup: { snapshot: "/b/a.db", on: "n1" } }).skip).toEqual({ "Back up the damaged data": "?" });
});

test("runs a command after a comment that begins with Or", () => {
  expect(draft(`On n1:${sh("cp a b\n# Or: scp nas:a b\ntar xf b")}`).steps).toEqual([{ block: "cp a b", on: "n1" }]);
});

test.for([
  { restored: "/b/<DATE>.db", values: { "/b/<DATE>.db": "/b/a.db" } },
  { restored: "/old/<DATE>.db", values: { "<DATE>": "?" } },
])("fills in $restored only if the backup is in that directory", ({ restored, values }) => {
  const text = `On n1:${sh(`etcdutl snapshot restore ${restored}`)}`;

  expect(draft(text, { backup: { snapshot: "/b/a.db", on: "n1" } }).values).toEqual(values);
});

test("leaves a section about backups open if nobody has chosen the backup", () => {
  const text = `# R\n## Backups${sh("etcdctl snapshot save a.db")}## Restore${sh("etcdutl snapshot restore a.db")}`;

  expect(draft(text).skip).toEqual({ Backups: "?" });
});

const RESTORE = "etcdutl snapshot restore a.db --initial-cluster a=b --bump-revision 9";

test.each([
  ["kubeadm certs renew apiserver\nsystemctl restart kubelet", ["static-pods-not-restarted"]],
  ["kubeadm certs renew apiserver\ncrictl stop a", []],
  ["NODE=ncn-mxxx", ["example-value"]],
  ["etcdctl –w table", ["typographic-dash"]],
  ["systemctl\u00a0stop etcd", ["invisible-character"]],
  ["echo 'a\u00a0b'", []],
  [String.raw`sed '/--name/a\ \ --x\ \\' a`, []],
  [RESTORE, []],
  ["etcdutl snapshot restore a.db --skip-hash-check", ["no-member-flags", "no-revision-bump", "skip-hash-check"]],
  [
    `${RESTORE} --data-dir /var/lib/etcd\ncp -R default.etcd/member /a`,
    ["restore-into-live-folder", "restore-not-used"],
  ],
  [`ssh n1 "rm -r /var/lib/etcd; ${RESTORE} --data-dir /var/lib/etcd"`, []],
  ["/usr/local/bin/etcdutl version\n/usr/local/bin/etcdutl help\n/usr/local/bin/etcdctl version", []],
  ['etcdutl snapshot restore "$@"', []],
  ["etcdutl snapshot restore a.db $extra", []],
  ['etcdutl snapshot restore "$file" --data-dir "$target"', ["no-member-flags", "no-revision-bump"]],
  [RESTORE.replace("a=b", "a=b,c=d"), ["one-member-restored"]],
  [`mv /etc/kubernetes/manifests/etcd.yaml .\nsleep 20\n${RESTORE}`, ["api-server-running"]],
  [
    "mv /etc/kubernetes/manifests/etcd.yaml .\netcdutl snapshot restore a.db\nmv etcd.yaml /etc/kubernetes/manifests/\nls",
    ["no-member-flags", "no-revision-bump", "api-server-running", "kubelets-not-restarted"],
  ],
  ["echo 'force-new-cluster: true' >>a\nsystemctl start etcd", ["force-new-cluster-kept"]],
  ["echo 'force-new-cluster: true' >>a\nsystemctl start etcd\nsed -i /force-new-cluster/d a", []],
  ["echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/kv/env\nsystemctl start etcd\nsed -i '$d' /etc/kv/env", []],
])("reports for %j the rules %j", (commands, rules) =>
  expect(lint(sh(commands), "r.md").map(({ rule }) => rule)).toEqual(rules),
);

test.for([
  { list: "before", isNoted: true },
  { list: "steps", isNoted: false },
])("notes a missing bump if the plan has the save under $list: $isNoted", ({ isNoted, list }) => {
  const text = `## 1. Keep a copy${sh("etcdctl snapshot save a.db")}## 2. Recover${sh("etcdutl snapshot restore a.db")}`;
  const save = { block: "save", on: "n1" };
  const restore = { block: "restore", on: "n1" };
  const plan = list === "before" ? { before: [save], steps: [restore] } : { steps: [save, restore] };
  const { plannedCommands } = resolvePlan(sourceOf(text, plan), ENV);

  expect(lint(text, "r.md", undefined, plannedCommands).some(({ rule }) => rule === "no-revision-bump")).toBe(isNoted);
});

test.for([
  { on: "n1", isNoted: true },
  { on: "n1, n2", isNoted: false },
  { on: "each member", isNoted: false },
])("notes that only one member is restored if the plan restores on $on: $isNoted", ({ isNoted, on }) => {
  const text = `## Recover${sh(RESTORE.replace("a=b", "a=b,c=d"))}`;
  const { plannedCommands } = resolvePlan(sourceOf(text, { steps: [{ block: "restore", on }] }), ENV);

  expect(lint(text, "r.md", undefined, plannedCommands).some(({ rule }) => rule === "one-member-restored")).toBe(
    isNoted,
  );
});

test("finds a call of etcdctl, and ignores a container named etcdctl", () => {
  const calls = callsIn({ line: 1, text: "etcdctl --name a snapshot restore b\noc rsh -c etcdctl -n a b" });
  expect(findEtcdCalls({ file: "r.md", calls })).toMatchObject([
    { words: ["--name", "a", "snapshot", "restore", "b"] },
  ]);
});

test("leaves the API's host and a printed token open in a drill with a load balancer", () => {
  const env = { ...ENV, hasLoadBalancer: true, roles: { preparation: [], recovery: ["failed", "healthy"] } };
  const text = `On the failed node:${sh("kubeadm join k8s.example.org:6443 --token <token>")}`;
  const planText = draftPlan(sourceOf(text, null), "r.md", env, (source) => resolvePlan(source, env));

  expect(parsePlan("r.plan.yaml", planText).plan).toMatchObject({
    machines: { "k8s.example.org": "?" },
    values: { "<token>": "?" },
  });
});
