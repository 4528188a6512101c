/** What `read` takes from a site, and what it leaves to the survey of the booted machines. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { siteFiles } from "../../../fixtures/helpers/sites/site-files.ts";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";
import type { Diagnostic } from "../../core/index.ts";

const { drillbook, terminal } = setUpCommandLine([]);

type Files = Readonly<Record<string, string>>;

const COMMANDS = `ssh deploy@cp-1 sync
sudo systemctl restart fluent-bit
sudo kubeadm init phase certs all --config /etc/kubernetes/team.yaml
curl -fsS https://pager.example.org/resolve
vendor-tool
bin/announce.sh`;

const MARKDOWN = {
  "r.md": `# Recover\n\`\`\`sh\n${COMMANDS}\n\`\`\`\n`,
  "r.plan.yaml": "runbook: r.md\nsteps: [{ block: deploy, on: master-0 }]",
};
const SCRIPT = { "r.sh": `set -e\nssh master-0 bash -s <<EOF\nset -e\n${COMMANDS}\nEOF` };

/** Reads the first of the files. @returns its questions and warnings about commands, each as `SEVERITY RULE`. */
async function read(files: Files, cluster: string, { drillFields = "" } = {}) {
  const [runbook = ""] = Object.keys(files);
  const drill = `import { defineDrill, etcd, kind, loseData, script } from "drillbook";
export default defineDrill({ title: "t", cluster: ${cluster}, fault: loseData({ targets: "all" }), runbook: "../../${runbook}", ${drillFields} });`;
  const project = { ...files, "drills/d/drill.ts": drill, "drillbook.config.json": '{ "scenarios": "drills" }' };

  for (const [name, text] of Object.entries(project)) {
    const path = join(terminal().cwd, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  await drillbook("read", runbook, "--format=json");
  expect(terminal().err()).toBe("");

  const { diagnostics } = JSON.parse(terminal().out()) as { diagnostics: readonly Diagnostic[] };
  const open = diagnostics.filter(({ rule, severity }) => rule !== "unconfirmed" && severity !== "note");
  return { found: open.map(({ rule, severity }) => `${severity} ${rule}`) };
}

test.for([
  { form: "Markdown", files: MARKDOWN },
  { form: "a script", files: SCRIPT },
])("asks nothing about the dependencies of $form", async ({ files }) => {
  const { found } = await read(files, "kind()");

  expect(found).toEqual([]);
});

function markdownOf(command: string, on: string): Files {
  return {
    "r.md": `\`\`\`sh\nsync\n${command}\n\`\`\`\n`,
    "r.plan.yaml": `runbook: r.md\nsteps: [{ block: sync, on: ${on} }]`,
  };
}

const ON_ETCD_SITE = 'etcd({ site: "../../site" })';

/** Its member has TLS on its address, and none on loopback. */
const ETCD_SITE = {
  "site/site.yaml": "hosts: { kv: { address: 192.0.2.1 } }",
  "site/hosts/kv/etc/kv/settings": "FOLDER=/srv",
  "site/hosts/kv/etc/systemd/system/kv.service": `[Install]
WantedBy=multi-user.target
[Service]
ExecStart=/usr/bin/etcd --cert-file /etc/kv/a.crt --key-file /etc/kv/a.key --listen-peer-urls http://192.0.2.1:2380 \\
  --listen-client-urls https://192.0.2.1:2379,http://127.0.0.1:2379`,
};

test.for([
  ["etcdctl member list", []],
  ["etcdctl --endpoints=http://localhost:2379 member list", []],
  ["etcdctl --endpoints 192.0.2.1:2379 member list", ["question no-certificates"]],
  ["ETCDCTL_ENDPOINTS=https://kv:2379 etcdctl member list", ["question no-certificates"]],
] as const)("asks about TLS in %j only if that endpoint has it", async ([command, expected]) => {
  const { found } = await read({ ...markdownOf(command, "kv"), ...ETCD_SITE }, ON_ETCD_SITE);

  expect(found).toEqual(expected);
});

test("asks for no variable after Markdown sources a file", async () => {
  const runbook = markdownOf('. /etc/kv/settings\nls "$FOLDER"', "kv");

  const { found } = await read({ ...runbook, ...ETCD_SITE }, ON_ETCD_SITE);

  expect(found).not.toContain("question unset-variable");
});

test("only warns about a command that may not end", async () => {
  const { found } = await read(markdownOf("kubectl logs -f job/restore", "workstation"), "kind()");

  expect(found).toEqual(["warning endless-command"]);
});

test.for([
  { command: "set -a; . /etc/client.env; set +a", expected: [] },
  { command: "source /etc/exports.sh", expected: [] },
  { command: ". /etc/client.env", expected: ["question no-certificates"] },
])("looks into the site's files for the variables after `$command`", async ({ command, expected }) => {
  const files = {
    "/etc/client.env": "ETCDCTL_CERT=/etc/client.crt\nFORMAT=table\n",
    "/etc/exports.sh": ". /etc/client.env\nexport ETCDCTL_CERT\n",
  };
  const runbook = {
    "r.md": `# Recover\n\`\`\`sh\n${command}\netcdctl member list -w "$FORMAT"\n\`\`\`\n`,
    "r.plan.yaml": "runbook: r.md\nsteps: [{ block: member list, on: n1 }]",
  };

  const { found } = await read({ ...runbook, ...siteFiles({ members: 1, files }) }, ON_ETCD_SITE);

  expect(found).toEqual(expected);
});

test("accepts a script that runs on each member", async () => {
  const drillFields = 'backup: script("../../r.sh", { on: "each member" }), objectives: { rpo: "1h" }';

  const { found } = await read({ "r.sh": "sync\n" }, "etcd()", { drillFields });

  expect(found).toEqual([]);
});

test("only warns about a playbook with too many tasks to check", async () => {
  const files = {
    "r.yml": "- { hosts: all, roles: [large] }\n",
    "roles/large/tasks/main.yml": "- command: vendor-tool\n".repeat(600),
  };

  const { found } = await read(files, "etcd()");

  expect(found).toEqual(["warning not-read"]);
});
