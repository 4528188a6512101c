import { hash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test, vi } from "vitest";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";

const { drillbook, terminal } = setUpCommandLine([]);
const at = (name: string): string => join(terminal().cwd, name);
const sh = (text: string): string => `\`\`\`sh\n${text}\n\`\`\`\n`;

const edit = (file: string, from: string | RegExp, to: string): void =>
  writeFileSync(at(file), readFileSync(at(file), "utf8").replace(from, to));
const PLAN = "runbook: r.md\nsteps: [{ block: oc, on: workstation }]\n";

test("keeps answers and comments with --write, and accepts only an answered plan", async () => {
  writeFileSync(at("r.md"), `On the workstation:\n${sh("chmod <mode> <file>")}`);
  writeFileSync(at("r.plan.yaml"), "runbook: r.md\nvalues:\n  <mode>: 0700 # mine\n");
  expect([await drillbook("read", "r.md", "--write"), await drillbook("read", "r.md", "--accept")]).toEqual([3, 3]);
  expect(readFileSync(at("r.plan.yaml"), "utf8")).toContain('<mode>: 0700 # mine\n  <file>: "?"');
  edit("r.plan.yaml", '<file>: "?"', "<file>: a");
  edit("r.plan.yaml", 'on: "?"', "on: workstation");
  expect([await drillbook("read", "r.md"), await drillbook("read", "r.plan.yaml", "--accept")]).toEqual([3, 0]);
  expect(terminal().out()).toMatch(/on workstation\n +3 +chmod 0700 a/);
});

test("annotates mistakes and unconfirmed text with --format github", async () => {
  writeFileSync(at("r.md"), `First.\n${sh("oc a\netcdutl snapshot restore a.db --skip-hash-check")}`);
  writeFileSync(at("r.plan.yaml"), PLAN);
  expect(await drillbook("read", "r.md", "--format=github")).toBe(3);
  expect(terminal().out()).toMatch(/^(?:::(?:error|notice) file=r\.md,line=\d+::.+\n)+$/);
  expect(terminal().out()).toMatch(/line=4::[^]*line=1::You have not confirmed/);
});

test("asks to confirm changed prose, but not a changed command", async () => {
  writeFileSync(at("r.md"), `First.\n${sh("oc a")}`);
  writeFileSync(at("r.plan.yaml"), PLAN);
  const codes = [await drillbook("read", "r.md", "--accept")];
  for (const [from, to] of [
    ["oc a", "rm a"],
    ["First.", "On all nodes:"],
  ] as const) {
    edit("r.md", from, to);
    codes.push(await drillbook("read", "r.md"));
  }
  expect(codes).toEqual([0, 0, 3]);
  expect(terminal().out()).toContain("r.md:1: On all nodes:");
});

test("resets a machine once after the text above its block has changed", async () => {
  writeFileSync(at("r.md"), `On each node:\n${sh("sync")}`);
  writeFileSync(at("r.plan.yaml"), "runbook: r.md\nsteps:\n  - { block: sync, on: each member }");
  expect(await drillbook("read", "r.md", "--accept")).toBe(0);

  edit("r.md", "each node", "etcd-a only");
  expect([await drillbook("read", "r.md", "--accept"), await drillbook("read", "r.md", "--accept")]).toEqual([3, 3]);
  expect(readFileSync(at("r.plan.yaml"), "utf8")).toContain('{ block: sync, on: "?" } # was "on: each member"');

  edit("r.plan.yaml", '"?"', "n1");
  expect(await drillbook("read", "r.md", "--accept")).toBe(0);
});

test("gives no reason for an entry after two steps were swapped", async () => {
  writeFileSync(at("r.md"), sh("sync") + sh("date"));
  writeFileSync(at("r.plan.yaml"), "runbook: r.md\nsteps: [{ block: sync, on: n1 }, { block: date, on: n1 }]");
  await drillbook("read", "r.md", "--accept");
  const confirmed = readFileSync(at("r.plan.yaml"), "utf8");

  writeFileSync(at("r.md"), sh("date") + sh("sync"));

  expect(await drillbook("read", "r.md", "--accept")).toBe(3);
  expect(readFileSync(at("r.plan.yaml"), "utf8")).toBe(confirmed);
});

test("only lints a runbook that has no plan", async () => {
  writeFileSync(at("r.md"), `On n1:\n${sh("tool –w")}`);

  expect(await drillbook("read", "r.md")).toBe(3);
  expect(terminal().out()).toMatch(/\[typographic-dash\][^]*no plan yet.*--write/);
  expect(terminal().out()).not.toContain("n1");
});

test("names the schema in a new plan, relative to its folder", async () => {
  writeFileSync(at("r.md"), sh("sync"));

  await drillbook("read", "r.md", "--write");

  const [, schema = ""] = /^# yaml-language-server: \$schema=(.*)/.exec(readFileSync(at("r.plan.yaml"), "utf8")) ?? [];
  expect(JSON.parse(readFileSync(at(schema), "utf8"))).toHaveProperty("properties.steps");
});

test.each([
  "machine: {}",
  "skip: { gone: why }",
  "a: [",
  "variables: [*_URL]",
  "values: { {{ a }}: b }",
  "before: [{ block: a, mayfail: true }]",
])("refuses a plan with %s at its line", async (line) => {
  writeFileSync(at("r.md"), sh("oc a"));
  writeFileSync(at("r.plan.yaml"), PLAN + line);
  expect(await drillbook("read", "r.plan.yaml")).toBe(2);
  expect(terminal().out() + terminal().err()).toContain("r.plan.yaml:3: ");
});

test("shows changed commands and paragraphs with --base", async () => {
  writeFileSync(at("r.md"), sh("oc a\noc b"));
  writeFileSync(at("r.plan.yaml"), PLAN);
  await execa("sh", ["-ec", "git init -q; git add r.*; git -c user.name=a -c user.email=a@b commit -qm a"], {
    cwd: at(""),
  });
  writeFileSync(at("r.md"), `Delete all.\n${sh("oc a\noc c")}`);
  await drillbook("read", "r.md", "--base", "HEAD");

  const [changes] = terminal().out().split("\n\n");
  expect(changes).toBe("- line 3, workstation: oc b\n+ line 4, workstation: oc c\n+ line 1, text: Delete all.");
  expect(await drillbook("read", "r.md", "--base", "nowhere")).toBe(2);
});

test("fails only for findings with --fail-on, and gives their lines in SARIF", async () => {
  writeFileSync(at("bad.md"), sh("tool \\\n --a\n --b"));
  expect(await drillbook("read", "bad.md", "--fail-on", "error", "--format", "sarif")).toBe(1);
  const result = { ruleId: "missing-backslash", locations: [{ physicalLocation: { region: { startLine: 4 } } }] };
  expect(JSON.parse(terminal().out())).toMatchObject({ runs: [{ results: [result] }] });
  writeFileSync(at("open.md"), sh("ls <dir>"));
  expect(await drillbook("read", "open.md", "--fail-on", "error")).toBe(0);
});

test("tries to install etcd for --fail-on, and does not pass without it", async () => {
  const requests: (string | undefined)[] = [];
  await using mirror = createServer(({ url }, response) => {
    requests.push(url);
    response.writeHead(404).end();
  }).listen(0, "127.0.0.1");
  await once(mirror, "listening");

  // Only the mirror can give this version, since there is no Go to build it.
  vi.stubEnv("DRILLBOOK_DOWNLOAD_MIRROR", `http://127.0.0.1:${(mirror.address() as AddressInfo).port}`);
  vi.stubEnv("XDG_CACHE_HOME", at("cache"));
  vi.stubEnv("PATH", at("bin"));

  mkdirSync(at("own"));
  writeFileSync(at("own/runbook.md"), sh("etcdctl member list --no-such-flag"));
  writeFileSync(
    at("own/drill.ts"),
    `import { defineDrill, etcd, kill } from "drillbook";
    export default defineDrill({ title: "t", cluster: etcd({ version: "3.6.1" }), fault: kill({ targets: "all" }) });`,
  );

  await drillbook("read", "own/runbook.md", "--drill", "./own");
  expect(terminal().out()).toContain("etcd 3.6.1 is not installed yet");
  expect(requests).toEqual([]);

  expect(await drillbook("read", "own/runbook.md", "--drill", "./own", "--fail-on", "error")).toBe(3);
  expect(terminal().err()).toContain("--fail-on cannot check the runbook's subcommands and flags without etcd");
  expect(requests[0]).toContain("/v3.6.1/");
});

test("does not check against another etcd on the PATH for --fail-on", async () => {
  await using mirror = createServer((_request, response) => response.writeHead(404).end()).listen(0, "127.0.0.1");
  await once(mirror, "listening");
  vi.stubEnv("DRILLBOOK_DOWNLOAD_MIRROR", `http://127.0.0.1:${(mirror.address() as AddressInfo).port}`);
  vi.stubEnv("XDG_CACHE_HOME", at("cache"));
  vi.stubEnv("PATH", at("bin"));

  mkdirSync(at("bin"));
  const versionLines = { etcd: "etcd Version", etcdctl: "etcdctl version", etcdutl: "etcdutl version" };
  for (const [name, line] of Object.entries(versionLines)) {
    writeFileSync(at(`bin/${name}`), `#!/bin/sh\necho '${line}: 3.5.16'\n`, { mode: 0o755 });
  }
  writeFileSync(at("old.md"), sh("etcdctl member list"));

  expect(await drillbook("read", "old.md", "--fail-on", "error")).toBe(3);
  expect(terminal().err()).toContain("etcd is 3.5.16 there");
});

test("downloads a runbook once, and only if its digest matches", async () => {
  vi.stubEnv("XDG_CACHE_HOME", at("cache"));
  let served = sh("oc changed");
  await using server = createServer((_request, response) => response.end(served)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/r.md`;
  writeFileSync(
    at("r.plan.yaml"),
    JSON.stringify({
      runbook: { url, sha256: hash("sha256", sh("oc a")) },
      steps: [{ block: "oc", on: "workstation" }],
    }),
  );
  const codes = [];
  for (served of [served, sh("oc a"), ""]) codes.push(await drillbook("read", "r.plan.yaml", "--accept"));
  expect(codes).toEqual([2, 0, 0]);
});

test("init keeps existing files, and writes a drill that is confirmed, listed and suggested", async () => {
  writeFileSync(at("drillbook.config.json"), '{ "scenarios": "mine" }');
  expect(await drillbook("init")).toBe(0);
  expect(await drillbook("read", "mine/quorum-loss/runbook.md")).toBe(0);
  Object.assign(terminal().stdout, { columns: 30 });
  expect(await drillbook("list")).toBe(0);
  expect(terminal().out()).toMatch(/^kept +drillbook.config.json[^]*^DRILL/m);
  expect(terminal().out()).toMatch(/^DRILL +TITLE\nquorum-loss {2}Two of three mem…$/m);
  expect(await drillbook("run", "quorum-los")).toBe(2);
  expect(terminal().err()).toContain("Did you mean quorum-loss?");
});

test.each(["read", "init"])("refuses a folder in %s", async (command) => {
  expect(await drillbook(command, ".")).toBe(2);
  expect(terminal().err()).toContain(". is a folder");
});

test("refuses a NUL character at its line", async () => {
  writeFileSync(at("r.md"), sh("etcdctl --a\0b"));

  expect(await drillbook("read", "r.md")).toBe(2);
  expect(terminal().err()).toContain("r.md:2: ");
});

test.each([
  ["JSON with true", `echo '{"a":true}'`],
  ["an escaped NUL in a flag", "etcdctl --a$'\\0'"],
  ["many options of ssh", `ssh${" -i".repeat(80)} -`],
  ["many options of oc rsh", `oc rsh${" -n".repeat(80)} -`],
  ["many hosts in a comment", `# ${"etcd01, ".repeat(60)}and so on\nls`],
  ["a machine named like a property of Object", "constructor$ ls"],
])("writes an entry for a block with %s", async (_name, command) => {
  writeFileSync(at("r.md"), sh(command));
  writeFileSync(at("r.plan.yaml"), "runbook: r.md");

  expect(
    await drillbook("init", "r.md", "--platform=etcd", "--fault=quorum-loss", "--backup=none"),
    terminal().err(),
  ).toBe(0);
  expect(readFileSync(at("r.plan.yaml"), "utf8")).toContain("block:");
});

test.each(["values: &a { a: b }\nmachines: *a", "machines: &a { a: b }\nvalues: *a"])(
  "adds to a plan with the alias in %j",
  async (fields) => {
    writeFileSync(at("r.md"), sh("oc <name>"));
    writeFileSync(at("r.plan.yaml"), PLAN + fields);

    await drillbook("read", "r.md", "--write");

    expect(readFileSync(at("r.plan.yaml"), "utf8")).toContain("<name>");
  },
);

test.for(["text", "json"])("prints no secret of the plan as %s", async (format) => {
  vi.stubEnv("MARKED", `canary-${format}-marked`);
  const values = `{ <password>: canary-${format}-named, <a>: canary-${format}-flag1, <b>: $MARKED }`;
  writeFileSync(at("r.md"), sh("oc login --token <a>\necho <password> <a> <b>"));
  writeFileSync(at("r.plan.yaml"), `${PLAN}secrets: [MARKED]\nvalues: ${values}\n`);

  await drillbook("read", "r.md", `--format=${format}`);

  expect(terminal().out()).toMatch(/echo \[secret left out.*\{\{MARKED\}\}/);
  expect(terminal().out()).not.toContain("canary");
});
