/** `init` and `read` of a script, a playbook and a function. */
import { execSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";
import { digestOf, loadCode } from "../../runbook/index.ts";

const { drillbook, terminal } = setUpCommandLine([]);
const at = (name: string): string => join(terminal().cwd, name);

const CONFIG = '{ "scenarios": "drills" }';

const SCRIPT = `#!/bin/bash
f() {
  etcdutl snapshot restore "$1" --initial-cluster n1=https://n1:2380,n2=https://n2:2380
}
`;
const PLAYBOOK = `- hosts: db
  tasks:
    - { name: Stop, systemd: { name: etcd, state: stopped } }
    - block:
        - command: etcdutl snapshot restore /var/backups/etcd.db
`;

test.each([
  ["r.sh", SCRIPT, 'script("../../r.sh", { on: "n1", args: ["/var/backups/etcd.db"] })', "r.sh:3: note"],
  ["r.yml", PLAYBOOK, 'playbook("../../r.yml", { groups: { db: "each member" }', "r.yml:5: note"],
  ["r.ts", "export default () => {};", 'runbook: "../../r.ts"', "r.ts (function)"],
])("init writes a drill for %s that leaves nothing open", async (file, text, call, printed) => {
  writeFileSync(at(file), text);
  expect([
    await drillbook(
      "init",
      file,
      "--platform=etcd",
      "--fault=all-data-lost",
      "--backup=snapshot",
      "--backup-hosts=each member",
      "--backup-path=/var/backups/etcd.db",
    ),
    await drillbook("read", file),
  ]).toEqual([0, 0]);
  expect(readFileSync(at("drills/r/drill.ts"), "utf8")).toContain(call);
  expect(terminal().out()).toContain(printed);
  expect(terminal().out()).toContain(file === "r.ts" ? "To run the drill anyway:" : "To run the drill:");
  expect(await drillbook("read", file, "--accept")).toBe(2);
});

function writeDrillWith(runbook: string): void {
  const drill = `import { defineDrill, etcd, loseData } from "drillbook";
export default defineDrill({ title: "t", cluster: etcd(), fault: loseData({ targets: "all" }), runbook: ${runbook} });`;

  mkdirSync(at("drills/d"), { recursive: true });
  writeFileSync(at("drills/d/drill.ts"), drill);
  writeFileSync(at("drillbook.config.json"), CONFIG);
}

test("refuses a drill's file in place of its runbook", async () => {
  writeFileSync(at("r.sh"), SCRIPT);
  writeDrillWith('"../../r.sh"');

  expect(await drillbook("read", "drills/d/drill.ts")).toBe(2);
  expect(terminal().err()).toContain("read RUNBOOK --drill drills/d/drill.ts");

  await drillbook("read", "r.sh", "--drill", "drills/d/drill.ts");
  expect(terminal().out()).toContain("r.sh (script)");
});

test("reads a drill's file if the runbook is a function in it", async () => {
  writeDrillWith("async () => {}");

  expect(await drillbook("read", "drills/d/drill.ts")).toBe(0);
});

test.each([
  ["true\nread -p Sure? a", "{}", 'r.sh:2: "read" needs interactive input.'],
  ["source ../lib.sh", "{}", "r.sh:1: ../lib.sh is not in the directory that Drillbook copies"],
  ["etcdutl snapshot restore /a.db", "{}", "r.sh:1: No step saves this snapshot."],
  ["true", '{ on: "survior" }', "Did you mean survivor?"],
  ["true", '{ args: ["$SURVIOR_NAME"] }', "Did you mean SURVIVOR?"],
  ["ssh 10.0.0.7 true # 10.0.0.8\necho 127.0.0.1", '{ hosts: { "10.0.0.7": "survivor" } }', null],
  ["if command -v vendor-tool; then vendor-tool; fi\nown() { :; }\nown", "{}", null],
  ["read a\nread b <file", '{ answers: { Sure: "yes" } }', null],
])("read checks %j with %s against the drill", async (text, options, question) => {
  writeFileSync(at("drillbook.config.json"), CONFIG);
  mkdirSync(at("drills/d"), { recursive: true });
  writeFileSync(at("drills/d/r.sh"), text);
  writeFileSync(
    at("drills/d/drill.ts"),
    `import { defineDrill, etcd, loseMajority, script } from "drillbook";
export default defineDrill({ title: "t", cluster: etcd(), fault: loseMajority({ survivor: "leader" }), runbook: script("r.sh", ${options}) });`,
  );

  expect(await drillbook("read", "drills/d/r.sh")).toBe(question === null ? 0 : 3);
  expect(terminal().out()).toContain(question ?? "To run the drill:");
});

test("init finds the group of a play that has only roles, and asks for a prompt's reply", async () => {
  writeFileSync(at("r.yml"), "- hosts: lost\n  vars_prompt: [{ name: pin, prompt: PIN }]\n  roles: [rejoin]\n");
  await drillbook("init", "r.yml", "--platform=etcd", "--fault=quorum-loss", "--backup=none");
  expect(readFileSync(at("drills/r/drill.ts"), "utf8")).toContain('lost: "each member"');
  expect(await drillbook("read", "r.yml")).toBe(3);
  expect(terminal().out()).toContain('r.yml:1: The playbook prompts for "PIN".');
});

test("read prints the lines that differ between two versions", async () => {
  writeFileSync(at("old.sh"), "true\necho a\n");
  writeFileSync(at("new.sh"), "true\necho b\n");
  expect(await drillbook("read", "old.sh", "new.sh")).toBe(0);
  expect(terminal().out()).toMatch(/^- line 2, echo a\n\+ line 2, echo b\n/);
});

test.each([
  ["r.sh", "source ./lib.sh", "lib.sh"],
  ["r.sh", "./first.sh", "lib/last.sh"],
  ["r.yml", "- hosts: all\n  roles: [rejoin]", "roles/rejoin/tasks/main.yml"],
  ["r.yml", "- hosts: all", "group_vars/all.yml"],
  ["r.ts", 'import "./lib.ts";', "lib.ts"],
])("read reports a change of %s with %j when %s changes", async (file, text, part) => {
  for (const version of ["old", "new"]) {
    mkdirSync(dirname(at(`${version}/${part}`)), { recursive: true });
    const files = { [file]: text, "first.sh": "lib/last.sh", [part]: `# ${version}`, "unused.sh": `# ${version}` };
    for (const [name, content] of Object.entries(files)) writeFileSync(at(`${version}/${name}`), content);
  }
  await drillbook("read", `old/${file}`, `new/${file}`);
  expect(terminal().out()).toContain(`${part}:\n- line 1, # old\n+ line 1, # new\n`);
  expect(terminal().out()).not.toContain("unused.sh");
  expect(digestOf(loadCode(at(`old/${file}`), file))).not.toBe(digestOf(loadCode(at(`new/${file}`), file)));
});

test("read shows a deleted file of a role, in the folder that the drill copies", async () => {
  const files = {
    "plays/r.yml": "- hosts: all\n  roles: [rejoin]\n",
    "roles/rejoin/tasks/main.yml": "[]\n",
    "roles/rejoin/defaults/main.yml": "wipe: false",
  };
  const drill = `import { defineDrill, etcd, loseMajority, playbook } from "drillbook";
export default defineDrill({ title: "t", cluster: etcd(), fault: loseMajority({ survivor: "leader" }), runbook: playbook("../../new/plays/r.yml", { cwd: ".." }) });`;
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text);
  };
  write("drillbook.config.json", CONFIG);
  write("drills/d/drill.ts", drill);
  for (const version of ["old", "new"]) {
    for (const [name, text] of Object.entries(files)) write(`${version}/${name}`, text);
  }
  const git = "git init -q && git add . && git -c user.name=t -c user.email=t@example.com commit -qm t";
  execSync(git, { cwd: terminal().cwd });
  rmSync(at("new/roles/rejoin/defaults"), { recursive: true });
  await drillbook("read", "new/plays/r.yml", "--base", "HEAD");
  await drillbook("read", "old/plays/r.yml", "new/plays/r.yml");
  expect(terminal().out().split("roles/rejoin/defaults/main.yml:\n- line 1, wipe: false\n")).toHaveLength(3);
});

test("lists the TODOs of a new application", async () => {
  writeFileSync(at("r.sh"), "kubectl exec deploy/db -- psql -f /dump.sql\n");
  await drillbook("init", "r.sh", "--platform=kind", "--members=1", "--fault=volume-lost", "--backup=none");

  expect(terminal().out()).toMatch(/drills\/r\/drill\.ts:\d+: TODO: return the id of every row/);
  expect(terminal().out()).not.toContain("To run the drill:");
});

test("suggests running a drill by its path if --drill names a path", async () => {
  mkdirSync(at("unlisted"));
  writeFileSync(at("r.sh"), "true");
  writeFileSync(
    at("unlisted/drill.ts"),
    `import { defineDrill, etcd, loseMajority } from "drillbook";
export default defineDrill({ title: "t", cluster: etcd(), fault: loseMajority({ survivor: "leader" }), runbook: "../r.sh" });`,
  );

  expect(await drillbook("read", "r.sh", "--drill", "./unlisted")).toBe(0);
  expect(terminal().out()).toContain("run ./unlisted --runbook r.sh");
});
