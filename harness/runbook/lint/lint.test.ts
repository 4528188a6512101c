import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { callsIn, resolvePlan, type RunEnv } from "../index.ts";
import { findEtcdCalls, lint } from "./index.ts";

const ENV: RunEnv = {
  nodes: ["n1", "n2", "n3"],
  members: ["n1", "n2", "n3"],
  roles: { preparation: [], recovery: ["survivor", "replacement-1", "replacement-2"] },
};
const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;

const RESTORE = "etcdutl snapshot restore a.db --initial-cluster a=b --bump-revision 9";

test.each([
  ["kubeadm certs renew apiserver\nsystemctl restart kubelet", ["static-pods-not-restarted"]],
  ["kubeadm certs renew apiserver\ncrictl stop a", []],
  ["NODE=ncn-mxxx", ["example-value"]],
  [String.raw`sed '/--name/a\ \ --x\ \\' a`, []],
  [RESTORE, []],
  ["etcdutl snapshot restore a.db --skip-hash-check", ["no-member-flags", "no-revision-bump", "skip-hash-check"]],
  [
    `${RESTORE} --data-dir /var/lib/etcd\ncp -R default.etcd/member /a`,
    ["restore-into-live-folder", "restore-not-used"],
  ],
  [`ssh n1 "rm -r /var/lib/etcd; ${RESTORE} --data-dir /var/lib/etcd"`, []],
  [`kubeadm reset --force\n${RESTORE} --data-dir /var/lib/etcd`, []],
  [`./prepare.sh /etc/kubernetes\n${RESTORE} --data-dir /var/lib/etcd`, []],
  [
    `sudo systemctl stop kubelet\n${RESTORE} --data-dir /var/lib/etcd`,
    ["restore-into-live-folder", "api-server-running"],
  ],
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
