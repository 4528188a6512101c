/** "To run the drill:" means that the runbook can run, on every platform and in every form. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";
import { withSeverity, type Diagnostic } from "../../core/index.ts";

const { drillbook, terminal } = setUpCommandLine([]);

const READY = "To run the drill:";
const WITH_WARNINGS = "To run the drill anyway:";

function write(files: Readonly<Record<string, string>>): void {
  writeFileSync(join(terminal().cwd, "drillbook.config.json"), '{ "scenarios": "drills" }');

  for (const [name, text] of Object.entries(files)) {
    const path = join(terminal().cwd, "drills/d", name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}

function drillOf(cluster: string, runbook: string, more = ""): string {
  return `import { defineDrill, etcd, loseData, microk8s, playbook, script } from "drillbook";
import { definePlatform } from "drillbook/extend";
export default defineDrill({ title: "t", cluster: ${cluster}, fault: loseData({ targets: "all" }), runbook: ${runbook}, ${more} });`;
}

async function expectReading(file: string, printed: string, ...flags: readonly string[]): Promise<void> {
  const exitCode = await drillbook("read", `drills/d/${file}`, ...flags);

  expect(terminal().out() + terminal().err()).toContain(printed);
  expect(exitCode).toBe(printed === READY || printed === WITH_WARNINGS ? 0 : 3);
}

function markdownOf(command: string, on: string, plan = ""): Record<string, string> {
  return {
    "r.md": `# Recover\n\`\`\`sh\nsync\n${command}\n\`\`\`\n`,
    "r.plan.yaml": `runbook: r.md\nsteps: [{ block: sync, on: ${on} }]\n${plan}`,
  };
}

describe("Markdown", () => {
  test.each([
    ["microk8s()", "n1", "microk8s refresh-certs --cert a.crt", 'cannot run "microk8s refresh-certs --cert"'],
    ["microk8s()", "n1", "snap stop --disable microk8s; snap start --enable microk8s.daemon-kubelite", READY],
    ["microk8s()", "n1", "snap stop --enable microk8s", 'cannot run "snap stop --enable"'],
    ["microk8s()", "n1", "sudo microk8s stop", READY],
    ["microk8s()", "n1", "/snap/bin/microk8s.status --wait-ready -t 60", READY],
    ["microk8s()", "n1", "microk8s join n2:25000/a --worker", 'cannot run "microk8s join --worker"'],
    ["microk8s()", "n1", "microk8s dbctl backup /a", "these arguments. They accept: microk8s dbctl backup [-o <file>]"],
    ['microk8s({ workloadKind: "keys" })', "n1", "microk8s dbctl backup", 'cannot run "microk8s dbctl backup"'],
    ["etcd()", "n1", "ls ${FOLDER:?}", "Nothing sets $FOLDER"],
    ['definePlatform({ ...etcd(), commands: ["/opt/tool ..."] })', "n1", "/opt/tool --all", READY],
  ])("checks %s on %s for %j", async (cluster, on, command, printed) => {
    write({ ...markdownOf(command, on), "drill.ts": drillOf(cluster, '"r.md"') });
    await expectReading("r.md", printed, "--accept");
  });

  test.each([
    ["ETCDCTL_*", "etcdctl --endpoints n2:2379 member list", "refuses --endpoints"],
    ["ETCDCTL_*", "etcdctl member list --cacert=/etc/etcd/pki/ca.crt", "refuses --cacert"],
    ["ETCDCTL_*", "unset ETCDCTL_ENDPOINTS\netcdctl --endpoints n2:2379 get a --keys-only", READY],
    ["ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY", "etcdctl --endpoints n2:2379 member list", READY],
  ])("checks the variables %s against %j", async (variables, command, printed) => {
    write({ ...markdownOf(command, "n1", `variables: [${variables}]`), "drill.ts": drillOf("etcd()", '"r.md"') });
    await expectReading("r.md", printed, "--accept");
  });

  test.each([
    ["n1", "Only one machine saves /root/a.db"],
    ["each member", READY],
  ])("checks a restore on all members of a snapshot on %s", async (on, printed) => {
    const plan = `before: [{ snapshot: /root/a.db, on: ${on} }]\n`;
    const runbook = markdownOf("etcdutl snapshot restore /root/a.db", "each member", plan);

    write({ ...runbook, "drill.ts": drillOf("etcd()", '"r.md"', 'objectives: { rpo: "1h" }') });
    await expectReading("r.md", printed, "--accept");
  });

  test("checks the script that takes the backup", async () => {
    const drill = drillOf("etcd()", '"r.md"', 'backup: script("b.sh"), objectives: { rpo: "1h" }');
    write({ ...markdownOf("true", "n1"), "b.sh": "read -p Sure? reply", "drill.ts": drill });
    await expectReading("r.md", 'b.sh:1: "read" needs interactive input.', "--accept");
  });

  test.for(["etcdctl ... member list", "ssh n2 etcdctl ... member list", "ssh n2 'cd /; etcdctl ... member list'"])(
    "checks %j with the plan's values in it",
    async (command, { skip }) => {
      const plan = 'variables: [ETCDCTL_*]\nvalues: { "...": "--no-such-flag=1" }';
      write({ ...markdownOf(command, "n1", plan), "drill.ts": drillOf("etcd()", '"r.md"') });
      await drillbook("read", "drills/d/r.md", "--format", "json");

      const { checkedWith, diagnostics } = JSON.parse(terminal().out()) as {
        checkedWith: unknown;
        diagnostics: Diagnostic[];
      };
      skip(checkedWith === null, "etcd is not installed: run `drillbook install etcd`");
      expect(withSeverity(diagnostics, "error")).toMatchObject([
        { line: 4, message: expect.stringContaining("--no-such-flag") },
      ]);
    },
  );

  test("finds the runbook's drill among several cases", async () => {
    const drill = `import { defineCases, etcd, kill } from "drillbook";
export default defineCases({ title: "t", cluster: etcd(), fault: kill({ targets: "all" }) }, { a: { runbook: "a.sh" }, b: { runbook: "r.md" } });`;
    write({ ...markdownOf("true", "n1"), "a.sh": "true", "drill.ts": drill });

    await expectReading("r.md", READY, "--accept");
    expect(terminal().out()).toContain("run d.b");
  });

  test.each([
    { name: "yaml", host: "kv1", command: "etcdctl --endpoints http://192.0.2.31:4001 member list", printed: READY },
    { name: "debian", host: "deb1", command: "etcdctl member list; echo $ETCDCTL_CACERT", printed: READY },
    { name: "flags", host: "db1", command: "etcdctl member list", printed: "ETCDCTL_*" },
  ])("takes TLS and variables from the site $name for `$command`", async ({ command, host, name, printed }) => {
    write({ ...markdownOf(command, host), "drill.ts": drillOf('etcd({ site: "site" })', '"r.md"') });
    cpSync(new URL(`../../../fixtures/data/sites/${name}`, import.meta.url), join(terminal().cwd, "drills/d/site"), {
      recursive: true,
    });

    await expectReading("r.md", printed, "--accept");
  });

  test("prints the error of a drill that does not load, and confirms nothing", async () => {
    const files = markdownOf("true", "n1");
    write({ ...files, "drill.ts": drillOf("etcd({ membres: 3 })", '"r.md"') });

    expect(await drillbook("read", "drills/d/r.md", "--accept")).toBe(2);
    expect(terminal().err()).toContain("membres");
    expect(readFileSync(join(terminal().cwd, "drills/d/r.plan.yaml"), "utf8")).toBe(files["r.plan.yaml"]);
  });
});

test.each([
  ['vendor-tool "$1" "$FOLDER"', READY],
  ["source ./settings.sh\nls $SHARED", READY],
  ["ls | while read -r name; do echo $name; done", READY],
  ["true\nif true; then", "cannot be parsed"],
])("checks the script %j", async (text, printed) => {
  write({ "r.sh": text, "settings.sh": "SHARED=1", "drill.ts": drillOf("etcd()", 'script("r.sh")') });
  await expectReading("r.sh", printed);
});

describe("a playbook", () => {
  const files = { "drill.ts": drillOf("etcd()", 'playbook("r.yml", { vars: { given: 1 } })') };

  test.each([
    ["- command: vendor-tool {{ given }} {{ other }}", READY],
    ["- include_tasks: '{{ given }}.yml'", WITH_WARNINGS],
    ["- group_by: key=etcd_{{ given }}\n- hosts: etcd_1[0]", READY],
    ["- group_by: key=etcd_{{ given }}\n- hosts: all:!workers", 'Which machines are "workers"?'],
  ])("checks the tasks %j", async (tasks, printed) => {
    write({ ...files, "r.yml": `- hosts: all\n  tasks:\n  ${tasks}\n` });
    await expectReading("r.yml", printed);
  });

  test.each([
    ["prod/group_vars", "{}", "The variables in prod/group_vars are not loaded."],
    ["prod/group_vars", '{ inventory: "prod" }', READY],
    ["group_vars", "{}", READY],
  ])("checks that Ansible loads %s with the options %s", async (folder, options, printed) => {
    const drill = drillOf("etcd()", `playbook("r.yml", ${options})`);
    write({ "r.yml": "- hosts: all", [`${folder}/all.yml`]: "port: 1", "drill.ts": drill });

    await expectReading("r.yml", printed);
  });
});

describe("earlierBackup", () => {
  const options = 'earlierBackup: true, objectives: { rpo: "1h" }';

  test("prints both runs of a plan's backup", async () => {
    const runbook = markdownOf("true", "n1", "before: [{ snapshot: /root/a.db, on: n1 }]\n");
    write({ ...runbook, "drill.ts": drillOf("etcd()", '"r.md"', options) });

    await drillbook("read", "drills/d/r.md");
    expect(terminal().out()).toMatch(/runs twice[^]*on n1\n.*a\.db/);
  });

  test("prints both runs of a backup that is code", async () => {
    write({ "b.sh": "sync", "r.sh": "sync", "drill.ts": drillOf("etcd()", '"r.sh"', `${options}, backup: "b.sh"`) });

    await drillbook("read", "drills/d/r.sh");
    expect(terminal().out()).toContain("earlier: b.sh\nbefore: b.sh\n");
  });

  test("asks for a backup if the drill has none", async () => {
    write({ "r.sh": "sync", "drill.ts": drillOf("etcd()", '"r.sh"', options) });
    await expectReading("r.sh", "The drill needs a backup");
  });
});
