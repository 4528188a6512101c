import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { etcd } from "../../index.ts";
import { inventoryOf } from "../../sandbox/cluster/index.ts";
import type { Code } from "../code/code.ts";
import { hiddenSnippetsOf } from "../code/snippets.ts";
import type { Snippet } from "../commands/snippet.ts";
import { callsIn } from "../commands/list-calls.ts";
import { resolvePlan } from "../index.ts";
import type { RunEnv } from "../run-env.ts";
import { complaintsOf } from "../code/hints.ts";
import { listDependencies } from "./list-dependencies.ts";

const ENV: RunEnv = { nodes: ["n1"], members: ["n1"], roles: { preparation: [], recovery: [] } };

/** Lists what a script certainly needs, each as `KIND NAME`. */
function certainDependenciesOf(text: string, env: RunEnv = ENV): readonly string[] {
  const calls = callsIn({ text, line: 1 });
  const snippet: Snippet = { file: "r.sh", part: "recovery", form: "code", machine: "n1", text, calls };

  const dependencies = listDependencies([snippet], env, {}).filter(({ isCertain }) => isCertain);
  return dependencies.map(({ kind, name }) => `${kind} ${name}`);
}

test.for([
  ["sudo tool --now", "program tool"],
  ["bin/tool", "program bin/tool"],
  ["command -v tool || exit 1\ntool", "program tool"],
  ["ssh -o BatchMode=yes ops@kv-1 sync", "host kv-1"],
  ["rsync -a /a kv-1.example.com:/a", "host kv-1.example.com"],
  ['for host in kv-1 kv-2; do scp /a "$host":/a; done', "host kv-2"],
  ["ssh -l ops n1 sync", "user ops"],
  ["ssh ops@$HOST sync", "user ops"],
  ["sudo -u kv sync", "user kv"],
  ["chown -R kv:kv /a", "user kv"],
  ["systemctl --no-block restart kv backup.timer", "unit backup.timer"],
  ["ssh n1 'cd /; systemctl stop kv'", "unit kv.service"],
  ["set -euo pipefail\nsystemctl stop kv\nsync", "unit kv.service"],
  ["#!/bin/sh -e\nsystemctl stop kv\nsync", "unit kv.service"],
  ["kubeadm init --config=/root/ours.yaml\nsync", "file /root/ours.yaml"],
  ["export ETCDCTL_CERT='/pki/a.pem'", "file /pki/a.pem"],
  ["sed -i s/a/b/ /etc/kv/env", "file /etc/kv/env"],
  ["mv /etc/kv/conf.d/*.conf /tmp/", "file /etc/kv/conf.d"],
  ["cp /var/a /etc/kv/a", "file /etc/kv"],
  ["etcdctl --cacert /etc/kv//ca.pem member list", "file /etc/kv/ca.pem"],
  ['cp -a "$DATA" "$DATA.old"\ncat /etc/kv/env', "file /etc/kv/env"],
  ["curl -fsS https://user:secret@hooks.example.com/a", "url https://hooks.example.com"],
  ["curl http://alerts.example.com:9093/a", "url http://alerts.example.com:9093"],
  ["curl https://alerts.example.com:443?a", "url https://alerts.example.com"],
  ["curl http://alerts.example.com:$ALERT_PORT/a", "url http://alerts.example.com:PORT"],
])("finds that %j needs the %s", ([script = "", dependency]) => {
  expect(certainDependenciesOf(script)).toContain(dependency);
});

test.for([
  // A branch, or a failure that the script expects.
  ["[ -d /a ] && tool", "tool"],
  ["if tool; then sync; fi", "tool"],
  ["tool || true", "tool"],
  ["! ssh kv-1 true", "kv-1"],
  ["{ systemctl stop kv; } || true", "kv.service"],
  ["systemctl is-active agent && tool\nsync", "tool"],
  ["notify() { command -v tool || return 0; tool; }\nnotify", "tool"],
  ["if ! id kv; then exit 0; fi\nchown kv /a", "kv"],
  // A failure that nothing looks at.
  ["systemctl stop kv\nsync", "kv.service"],
  ["set -e\nssh n1 'systemctl stop kv; sync'", "kv.service"],
  ["set -e\nsystemctl stop kv && sync\nsync", "kv.service"],
  ["set -e\nset +e\nsystemctl stop kv\nsync", "kv.service"],
  ["set -e\ncat /etc/kv/env | wc -l", "/etc/kv/env"],
  // An earlier step.
  ["apt-get install -y tools\ntool", "tool"],
  ["curl -sL $URL | sh\ntool", "tool"],
  ["tar -xf /a.tar -C /usr/local\ntool", "tool"],
  ["export PATH=$PATH:/opt/kv\ntool", "tool"],
  [". /opt/kv/functions\ntool", "tool"],
  ["useradd kv\nchown kv /a", "kv"],
  ["cp $UNIT /etc/systemd/system/\nsystemctl start kv", "kv.service"],
  ["echo 192.0.2.1 kv-1 >>/etc/hosts\nssh kv-1 sync", "kv-1"],
  ["./prepare.sh\ncat /etc/kv/env", "/etc/kv/env"],
  ["cp -r /a/. /etc/kv\ncat /etc/kv/tls/ca.pem", "/etc/kv/tls/ca.pem"],
  ["sed -i.old s/a/b/ /etc/kv/env\ncat /etc/kv/env.old", "/etc/kv/env.old"],
  ['cp /a "$TARGET"\ncat /etc/kv/env', "/etc/kv/env"],
  ['cd "$HOME"\n./tool', "./tool"],
  // No need at all.
  ["tool() { sync; }\ntool", "tool"],
  ["rm -f /etc/kv/env", "/etc/kv/env"],
  ["cp /var/backups/a.db /root/", "/var/backups/a.db"],
  ["systemctl is-active kv", "kv.service"],
  ["kubectl exec kv -- cat /etc/kv/env", "/etc/kv/env"],
  ["etcdctl snapshot restore /a.db --cacert /pki/ca.pem", "/pki/ca.pem"],
  ["curl http://web.shop/", "http://web.shop"],
  ["curl -d https://docs.example.com n1", "https://docs.example.com"],
  ['for file in a b; do ssh n1 ls "$file"; done', "a"],
])("leaves to the run whether %j needs %s", ([script = "", name]) => {
  expect(certainDependenciesOf(script).map((dependency) => dependency.split(" ")[1])).not.toContain(name);
});

test("needs a program that only a stubbed installer would provide", () => {
  const inventory = { ...inventoryOf(etcd()), stubs: ["apt-get"] };

  expect(certainDependenciesOf("apt-get install -y tools\ntool", { ...ENV, inventory })).toEqual(["program tool"]);
});

test("needs the interpreter of a script in another language", () => {
  const code = { form: "script", file: "r.rb", text: "#!/usr/bin/env ruby\n", on: "each member" } as Code;

  const dependencies = listDependencies(hiddenSnippetsOf(code, "recovery"), ENV, {});

  expect(dependencies).toMatchObject([{ name: "ruby", machine: "n1", isCertain: true }]);
});

test("needs nothing for a login to the outside, if that is allowed", () => {
  const script = "ssh backup@store.example.com tool";

  expect(certainDependenciesOf(script, { ...ENV, allowOutside: true })).toEqual(["program ssh"]);
});

test.for([
  'W0101 version.go:109] could not fetch a Kubernetes version from the internet: Get "https://dl.k8s.io/release/stable-1.txt": dial tcp: lookup dl.k8s.io on 192.0.2.1:53: server misbehaving',
  "bash: line 2: --data-dir: command not found",
])("finds no complaint in %j", (outputTail) => {
  expect(complaintsOf({ outputTail })).toEqual([]);
});

test.for([
  { caller: "the plan", entry: { run: "./repair.sh --now" }, expected: [] },
  { caller: "the runbook", entry: {}, expected: ["./repair.sh"] },
])("expects $expected on the machine if $caller calls a script that is next to the plan", ({ entry, expected }) => {
  const source = sourceOf("```sh\n./repair.sh\n```\n", { steps: [{ block: "repair", on: "n1", ...entry }] });
  const { snippets } = resolvePlan({ ...source, scripts: { "./repair.sh": "sync" } }, ENV);

  expect(listDependencies(snippets, ENV, {}).map(({ name }) => name)).toEqual(expected);
});

test("leaves a URL to the download proxy if the machines come from a base image", () => {
  const inventory = { ...inventoryOf(etcd()), canDownload: true };
  const command = "curl --fail https://files.example.com/tool";

  expect(certainDependenciesOf(command)).toContain("url https://files.example.com");
  expect(certainDependenciesOf(command, { ...ENV, inventory })).toEqual(["program curl"]);
});
