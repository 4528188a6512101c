/** `capture --runbook`. A fake `ssh` answers the script's lookups for the hosts kv1 to kv3. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { readFiles } from "../../../../fixtures/helpers/sites/read-files.ts";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";
import { capturedTerminal } from "../../../../fixtures/fakes/workers/captured-terminal.ts";
import { capture } from "../capture.ts";

type Files = Readonly<Record<string, string>>;

const HOSTS = ["kv1", "kv2", "kv3"];
const OUTDATED = "may be out of date";

/** @param found for each lookup, one result for all hosts, or one for each. */
function answerOf(host: string, found: Files): string {
  const files = readFiles(join(import.meta.dirname, "../../../../fixtures/data/sites/yaml/hosts", host));
  const fileLines = Object.entries(files).flatMap(([path, text]) => [`file /${path}`, text.replaceAll(/^/gm, "|")]);
  const results = Object.entries(found).map(
    ([key, all]) => `found ${key} ${all.split(" ")[HOSTS.indexOf(host)] ?? all}`,
  );

  return [
    "drillbook capture",
    "role etcd",
    "version etcd 3.5.21",
    `name ${host}`,
    ...fileLines,
    ...results,
    "end",
  ].join("\n");
}

/** @param project its first file is the runbook. */
async function captureWith(project: Files, found: Files): Promise<{ output: string; siteYaml: string }> {
  const answers = Object.fromEntries(HOSTS.map((host) => [host, answerOf(host, found)]));
  const bin = writeFiles({ ssh: '#!/bin/sh\ncat >/dev/null; cat "${0%/*}/$2"', ...answers });
  chmodSync(join(bin, "ssh"), 0o755);

  using terminal = capturedTerminal();
  const cwd = writeFiles(project);
  const environment = { PATH: `${bin}:${process.env["PATH"]}` };

  const exitCode = await capture(HOSTS, "site", { ...terminal, cwd, environment }, Object.keys(project)[0]);
  expect(exitCode, terminal.out()).toBe(0);
  return { output: terminal.out(), siteYaml: readFiles(cwd)["site/site.yaml"] ?? "" };
}

function markdown(commands: string, plan?: string): Files {
  const runbook = { "r.md": `# Restore\n\n~~~sh\n${commands}\n~~~\n` };
  return plan === undefined ? runbook : { ...runbook, "r.plan.yaml": `runbook: r.md\n${plan}\n` };
}

function runOn(machine: string, commands = "cat /srv/a"): Files {
  return markdown(commands, `steps: [{ block: "${commands.split("\n")[0]}", on: ${machine} }]`);
}

function playbook(hosts: string): Files {
  return { "r.yml": `- hosts: ${hosts}\n  tasks:\n    - command: cat /srv/a\n` };
}

test.for([
  ["its own host lacks it", runOn("kv2"), "present absent absent", "r.md:4: /srv/a was not found on kv2."],
  ["one of its hosts lacks it", runOn("each member"), "present present absent", "r.md:4: /srv/a was not found on kv3."],
  ["no host for its role has it", runOn("survivor"), "absent", "r.md:4"],
  ["it is needed in root's shell", runOn("kv1", "sudo -i\ncat /srv/a"), "absent", "r.md:5"],
  ["it is the snapshot", runOn("kv1", "etcdutl snapshot restore /srv/a --name <NAME>"), "absent", "r.md:4"],
  ["a script needs it over SSH", { "r.sh": "set -e\nssh kv1 cat /srv/a" }, "absent present present", "r.sh:2"],
  ["a playbook needs it on all hosts", playbook("all"), "absent", "r.yml:3"],
] as const)("reports a path as out of date if %s", async ([, project, results, expected]) => {
  const { output } = await captureWith(project, { "file:/srv/a": results });

  expect(output).toContain(`${OUTDATED}:\n  ${expected}`);
});

test.for([
  ["there is no plan", markdown("cat /srv/a"), "absent"],
  ["the step runs on the workstation", runOn("workstation"), "absent"],
  ["the step logs in to another host", runOn("kv1", "ssh vault cat /srv/a"), "absent"],
  ["the play is for another group", playbook("proxies"), "absent"],
  ["a host for its role has it", runOn("survivor"), "absent present absent"],
  ["its host did not answer", runOn("kv1"), "unknown absent absent"],
  ["it is a pattern", runOn("kv1", "grep -A 2 /srv/a keys.txt"), "absent"],
  ["the step may fail", runOn("kv1", "cat /srv/a || true"), "absent"],
  ["an earlier step names it", runOn("kv1", "touch /srv/a\ncat /srv/a"), "absent"],
  [
    "a skipped step names it",
    markdown("touch /srv/a\ncat /srv/a", "steps: [{ block: touch, on: kv1 }, { command: touch, skip: slow }]"),
    "absent",
  ],
  [
    "it is an example",
    markdown("cat /srv/a", "values: { /srv/a: /srv/b }\nsteps: [{ block: cat, on: kv1 }]"),
    "absent",
  ],
] as const)("reports no path as out of date if %s", async ([, project, results]) => {
  const { output } = await captureWith(project, { "file:/srv/a": results });

  expect(output).not.toContain(OUTDATED);
});

test("adds only what the hosts have, and keeps the entries written by hand", async () => {
  const commands =
    "export ETCDCTL_CERT=/etc/c.pem\netcdctl --key=/etc/k.pem member list\nssh ops@kv1 id\nssh old@kv1 id\nssh new@kv1 id";
  const handWritten = "users:\n  ops: {} # No sudo in drills.\ncertificates:\n  - { ca: /root/ca.pem }\n";
  const users = { "user:ops": "sudoer", "user:old": "absent", "user:new": "sudoer" };
  const files = { "file:/etc/c.pem": "present", "file:/etc/k.pem": "present absent present" };

  const { siteYaml } = await captureWith(
    { ...markdown(commands), "site/site.yaml": handWritten },
    { ...users, ...files },
  );

  expect(siteYaml).toContain("# No sudo in drills.");
  expect(parse(siteYaml).users).toEqual({ ops: {}, new: { sudo: true } });
  expect(parse(siteYaml).certificates).toEqual([
    { ca: "/root/ca.pem" },
    { cert: "/etc/c.pem", key: "/etc/k.pem", usage: "client", on: ["kv1", "kv3"] },
  ]);
});
