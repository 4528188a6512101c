import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/sites/write-files.ts";
import { etcd } from "../../platforms/etcd/etcd.ts";
import { kind } from "../../platforms/kind/kind.ts";
import { inventoryOf, type Platform } from "../../sandbox/cluster/index.ts";
import { loadSite } from "../../sandbox/site/index.ts";
import { callsIn } from "../commands/list-calls.ts";
import type { Snippet } from "../commands/snippet.ts";
import { checkDependencies } from "./missing-dependencies.ts";

function check(platform: Platform, packages: string, text: string, machine: string) {
  const site = loadSite("site", writeFiles({ "site/site.yaml": `hosts: { n1: {} }\npackages: [${packages}]\n` }));
  const inventory = inventoryOf({ ...platform, site });
  const env = { nodes: [], members: [], roles: { preparation: [], recovery: [] }, inventory };
  const calls = callsIn({ text, line: 1 });
  const snippet: Snippet = { file: "restore.sh", part: "recovery", form: "code", machine, text, calls };
  const context = { env, text, calls, hosts: {}, hasAnswers: false, hasSnapshot: false, snippet, snippets: [snippet] };

  return calls.flatMap((call) => [...checkDependencies(call, context)]);
}

test.for([
  { text: "patroni --version", expected: [] },
  { text: "systemctl start patroni", expected: [] },
  { text: "patronictl list", expected: ["warning"] },
  { text: "/usr/lib/postgresql/17/bin/psql", expected: ["warning"] },
  { text: "/opt/bin/patroni", expected: ["question"] },
  { text: "chown patroni /a", expected: ["question"] },
])("reports $expected for $text if the site lists the package patroni", ({ expected, text }) => {
  expect(check(etcd(), "patroni", text, "n1").map(({ severity }) => severity)).toEqual(expected);
});

test("counts the packages only for the workstation on kind", () => {
  expect(check(kind(), "git", "git status", "workstation")).toEqual([]);
  expect(check(kind(), "git", "git status", "n1")).toMatchObject([{ severity: "question" }]);
});

test("suggests packages instead of setup for a missing program", () => {
  const [hit] = check(kind(), "", "git status", "workstation");

  expect(hit?.fix).toContain('"packages" (for the workstation only)');
  expect(hit?.fix).not.toContain("setup");
});
