import { hash } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { setUpCommandLine } from "../../fixtures/workers/command-line.ts";

const { drillbook, terminal } = setUpCommandLine([]);
const at = (name: string): string => join(terminal().cwd, name);
const sh = (text: string): string => `\`\`\`sh\n${text}\n\`\`\`\n`;

test("--write drafts the questions, and keeps answers and comments", async () => {
  writeFileSync(at("r.md"), sh("chmod <mode> <file>"));
  writeFileSync(at("r.drill.yaml"), "runbook: r.md\nvalues:\n  <mode>: 0700 # mine\n");
  expect([await drillbook("read", "r.md", "--write"), await drillbook("read", "r.md")]).toEqual([3, 3]);
  const draft = readFileSync(at("r.drill.yaml"), "utf8");
  expect(draft).toContain('<mode>: 0700 # mine\n  <file>: "?" # line 2');
  writeFileSync(at("r.drill.yaml"), draft.replaceAll('"?"', "n1"));
  expect(await drillbook("read", "r.drill.yaml")).toBe(0);
  expect(terminal().out()).toMatch(/2 +n1 +chmod 0700 n1/);
});

test.each(["machine: {}", "skip: { gone: why }", "a: ["])("a binding with %s is bad input", async (line) => {
  writeFileSync(at("r.md"), sh("ls"));
  writeFileSync(at("r.drill.yaml"), `runbook: r.md\n${line}`);
  expect(await drillbook("read", "r.drill.yaml")).toBe(2);
});

test("--fail-on goes by mistakes alone, and SARIF has their lines", async () => {
  writeFileSync(at("bad.md"), sh("tool \\\n --a\n --b"));
  expect(await drillbook("read", "bad.md", "--fail-on", "error", "--format", "sarif")).toBe(1);
  const result = { ruleId: "missing-backslash", locations: [{ physicalLocation: { region: { startLine: 4 } } }] };
  expect(JSON.parse(terminal().out())).toMatchObject({ runs: [{ results: [result] }] });
  writeFileSync(at("open.md"), sh("ls <dir>"));
  expect(await drillbook("read", "open.md", "--fail-on", "error")).toBe(0);
});

test("two versions are compared by their plans, not by their lines", async () => {
  writeFileSync(at("old.md"), sh("oc a\noc b\noc c"));
  writeFileSync(at("new.md"), `Text.\n${sh("oc a\noc c\noc d")}`);
  await drillbook("read", "old.md", "new.md");
  expect(terminal().out()).toMatch(/^- line 3, workstation: oc b\n\+ line 5, workstation: oc d\n\n/);
});

test("a runbook on the web is downloaded once, and only with its digest", async () => {
  vi.stubEnv("XDG_CACHE_HOME", at("cache"));
  let served = sh("oc changed");
  await using server = createServer((_request, response) => response.end(served)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/r.md`;
  writeFileSync(at("r.drill.yaml"), JSON.stringify({ runbook: { url, sha256: hash("sha256", sh("oc a")) } }));
  const codes = [];
  for (served of [served, sh("oc a"), ""]) codes.push(await drillbook("read", "r.drill.yaml"));
  expect(codes).toEqual([2, 0, 0]);
});

test("init overwrites nothing, leaves nothing open, and its drill is listed and suggested", async () => {
  writeFileSync(at("drillbook.config.json"), '{ "scenarios": "mine" }');
  expect(await drillbook("init")).toBe(0);
  expect(await drillbook("read", "mine/quorum-loss/runbook.md")).toBe(0);
  expect(await drillbook("list")).toBe(0);
  expect(terminal().out()).toMatch(/^kept +drillbook.config.json[^]*^quorum-loss +etcd/m);
  expect(await drillbook("run", "quorum-los")).toBe(2);
  expect(terminal().err()).toContain("Did you mean quorum-loss?");
});
