import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { findMissingInventoryEntry } from "./inventory-hint.ts";
import type { RunEnv } from "../run-env.ts";
import { playbook, type PlaybookOptions } from "./api.ts";
import { checkPlaybook } from "./check-playbook.ts";
import { loadCode, type Code } from "./code.ts";

const ENV: RunEnv = { nodes: ["n1"], members: ["n1"], roles: { preparation: [], recovery: [] } };
const INI = "[kv]\nn1 rack=a\n";
const YAML = "kv:\n  hosts:\n    n1: { rack: a }\n";
const PLAY = `- hosts: kv
  tasks:
    - command: ls {{ rack }} {{ groups['voters'] }}
      when: groups.clients
      register: listing
`;

function playbookBeside(files: Readonly<Record<string, string>>, options?: PlaybookOptions): Code {
  const folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-inventory-"));
  onTestFinished(() => folder.remove());

  for (const [name, text] of Object.entries({ ...files, "a.yml": PLAY })) writeFileSync(join(folder.path, name), text);
  return loadCode(join(folder.path, "a.yml"), "a.yml", playbook("a.yml", options));
}

function rulesOf(code: Code, env: RunEnv = ENV): readonly string[] {
  return [...checkPlaybook(code, env)].map(({ rule }) => rule);
}

test.for([
  ["hosts", INI],
  ["inventory.yml", YAML],
] as const)("asks about %s until the drill names it", ([name, text]) => {
  expect(rulesOf(playbookBeside({ [name]: text }))).toContain("unused-inventory");
  expect(rulesOf(playbookBeside({ [name]: text }, { inventory: name }))).toEqual([]);
});

test.for([
  ["hosts", INI],
  ["inventory.yml", YAML],
] as const)("warns if the drill adds to a group that %s already has", ([name, text]) => {
  const withGroup = (group: string): Code =>
    playbookBeside({ [name]: text }, { inventory: name, groups: { [group]: "each member" } });

  expect(rulesOf(withGroup("kv"))).toEqual(["group-defined-twice"]);
  expect(rulesOf(withGroup("clients"))).toEqual([]);
});

test("takes neither a table of addresses nor a playbook for an inventory", () => {
  expect(rulesOf(playbookBeside({ hosts: "192.0.2.1 n1", "hosts.yml": PLAY }))).not.toContain("unused-inventory");
});

test.for(["none", ".."])("refuses the inventory %s, which is not copied", (inventory) => {
  expect(rulesOf(playbookBeside({}, { inventory }))).toContain("bad-inventory");
});

test("refuses an inventory's file if the outside is allowed", () => {
  const code = playbookBeside({ hosts: INI }, { inventory: "hosts" });

  expect(rulesOf(code, { ...ENV, allowOutside: true })).toEqual(["bad-inventory"]);
});

test.for([
  ["'ansible.vars.hostvars.HostVarsVars object' has no attribute 'rack'", 'host variable "rack"'],
  ["object of type 'HostVarsVars' has no attribute 'rack'", 'host variable "rack"'],
  ["'dict object' has no attribute 'clients'", 'group "clients"'],
  ["object of type 'dict' has no attribute 'voters'", 'group "voters"'],
  [`"hostvars['kv-9']" is undefined`, 'host "kv-9"'],
] as const)("finds a lack of the inventory in %j", ([output, missingDependency]) => {
  expect(findMissingInventoryEntry(playbookBeside({}), output)).toContain(missingDependency);
});

test.for([
  "'dict object' has no attribute 'stdout'",
  "object of type 'HostVarsVars' has no attribute 'listing'",
  "object of type 'HostVarsVars' has no attribute 'ansible_default_ipv4'",
])("leaves %j to the playbook", (output) => {
  expect(findMissingInventoryEntry(playbookBeside({}), output)).toBeUndefined();
});
