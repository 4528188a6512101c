/** What `read` and `init` read, write, run and print in a project that a stranger has changed. */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execaSync } from "execa";
import { beforeEach, expect, test } from "vitest";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";
import { runCommandLine } from "../command-line.ts";

const CHOICES = "--platform=etcd --fault=quorum-loss --backup=none";

const { terminal } = setUpCommandLine([]);
const at = (name: string): string => join(terminal().cwd, "project", name);
const output = (): string => terminal().out() + terminal().err();
const markdown = (commands: string): string => `# Restore\n\nOn the workstation:\n\n~~~sh\n${commands}\n~~~\n`;

const CANARY = "zqcanary";

async function drillbook(command: string, folder = "."): Promise<number> {
  return runCommandLine(command.split(" "), { ...terminal(), cwd: at(folder) });
}

function write(name: string, text: string): void {
  mkdirSync(dirname(at(name)), { recursive: true });
  writeFileSync(at(name), text, { mode: 0o755 });
}

function git(...args: string[]): void {
  execaSync("git", ["-c", "user.name=a", "-c", "user.email=a@localhost", ...args], { cwd: at(".") });
}

function expectOutsideUntouched(): void {
  expect(readdirSync(at("../outside"))).toEqual(["private.env"]);
  expect(readFileSync(at("../outside/private.env"), "utf8")).toBe(CANARY);
  expect(output()).not.toContain(CANARY);
}

beforeEach(() => {
  write("r.md", markdown("ls"));
  write(".gitignore", "ignored*\n");
  git("init");
  for (const name of ["../outside/private.env", "ignored.env", ".git/token"]) write(name, CANARY);
  symlinkSync("../outside", at("linked"));
});

const PRIVATE_PATHS = ["../outside/private.env", "linked/private.env", "ignored.env", ".git/token"];

test.each(PRIVATE_PATHS)("refuses a plan that names %s", async (path) => {
  write("relative.plan.yaml", `runbook: ${path}`);
  write("absolute.plan.yaml", `runbook: ${at(path)}`);
  write("script.plan.yaml", `runbook: r.md\nsteps: [{ block: ls, on: n1, run: ./${path} }]`);

  for (const name of ["relative", "absolute", "script"]) {
    expect(await drillbook(`read ${name}.plan.yaml --format=json`)).toBe(2);
  }

  expect(output()).toContain(`script.plan.yaml:2: ${path} `);
  expectOutsideUntouched();
});

test.each(PRIVATE_PATHS)("refuses a runbook, plan or config that is a link to %s", async (path) => {
  write("r.sh", "ls");
  const commandsByLink = {
    "link.md": ["read link.md", "init link.md", "read link.md r.md"],
    "link.sh": ["read link.sh", "read link.sh r.sh"],
    "r.plan.yaml": ["read r.md --write"],
    "drillbook.config.json": ["read r.sh", "init"],
  };

  for (const [link, commands] of Object.entries(commandsByLink)) {
    symlinkSync(path, at(link));
    for (const command of commands) expect(await drillbook(command), command).toBe(2);
  }

  expectOutsideUntouched();
});

test.each([
  ["r.plan.yaml", "../outside/new"],
  ["drillbook.config.json", "../outside/new"],
  ["drills", "../outside"],
  [".github", "../outside"],
])("writes nothing through a link at %s", async (link, target) => {
  symlinkSync(target, at(link));

  expect(await drillbook(`init r.md --ci=github ${CHOICES}`)).toBe(2);
  expectOutsideUntouched();
});

test("refuses a config that puts the drills outside the project", async () => {
  write("drillbook.config.json", '{ "scenarios": "../outside" }');

  expect(await drillbook("init")).toBe(2);
  expectOutsideUntouched();
});

test.each(["r.sh --base=HEAD", "old.sh r.sh"])("compares no ignored or outside file in read %s", async (args) => {
  git("commit", "--allow-empty", "--message=empty");
  write("old.sh", "ls");
  write("r.sh", ". ./ignored.env\n. ./link.env\n. ./linked/private.env\n. ./lib.sh");
  write("lib.sh", "echo public");
  symlinkSync("../outside/private.env", at("link.env"));

  expect(await drillbook(`read ${args}`)).toBe(0);

  expect(output()).toContain("echo public");
  expect(output()).toContain("Not compared: ignored.env");
  expectOutsideUntouched();
});

test.each(["../elsewhere", "ignored"])("reads a named runbook in %s, with its plan", async (folder) => {
  write(`${folder}/r.md`, markdown("ls"));

  expect(await drillbook(`read ${folder}/r.md --write`)).toBe(3);
  write(`${folder}/r.plan.yaml`, readFileSync(at(`${folder}/r.plan.yaml`), "utf8").replace('on: "?"', "on: n1"));
  expect(await drillbook(`read ${folder}/r.md --accept`)).toBe(0);
});

test("follows links and .. within the repository", async () => {
  symlinkSync("r.md", at("link.md"));
  write("ops/r.plan.yaml", "runbook: ../link.md\nsteps: [{ block: ls, on: workstation }]");

  expect(await drillbook("read r.plan.yaml --accept", "ops")).toBe(0);
});

test.each([
  ["r.md", markdown("./etcdctl $(touch MARK)\netcd -= - --data-dir=MARK --help=false")],
  ["r.sh", "touch MARK"],
  ["r.yml", `- hosts: "{{ lookup('pipe', 'touch MARK') }}"\n  tasks: [command: touch MARK]`],
  ["r.ts", 'import fs from "node:fs"; fs.writeFileSync("MARK", ""); export default () => {};'],
])("runs nothing of %s", async (file, text) => {
  const mark = at("../outside/ran");
  write(file, text.replaceAll("MARK", mark));
  write("etcdctl", `#!/bin/sh\ntouch ${mark}`);

  expect(await drillbook(`init ${file} ${CHOICES}`)).toBe(0);
  await drillbook(`read ${file}`);

  expectOutsideUntouched();
});

const FORGERY = 'echo "\u001b[2J\u009b2J##[error]forged\n::warning::forged"';

test.each([
  "init r.md",
  `init r.md ${CHOICES}`,
  "read r.md --write",
  "read r.md --write --format=github",
  "read r.md --write --format=json",
  "read bad.plan.yaml",
])("prints no workflow command or terminal escape from the text in %s", async (command) => {
  write("r.md", markdown(`watch kubeadm ${FORGERY}`));
  write("bad.plan.yaml", JSON.stringify({ [FORGERY]: "" }));

  await drillbook(command);

  expect(output()).toContain("forged");
  expect(output()).not.toMatch(/^ *::warning|##\[|[^\P{Cc}\n]/mu);
});
