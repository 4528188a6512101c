/** Publishers' runbooks, read where they lie. The plans and the mistakes were written down by hand from the runbooks. */
import { existsSync, readFileSync } from "node:fs";
import { expect, test, type TestContext } from "vitest";
import type { Binding, RunbookSource } from "./binding.ts";
import { lint } from "./lint.ts";
import { resolvePlan } from "./values.ts";

const MICROK8S = "000_970eea31aa6609f6.txt";
const RANCHER = "001_56a30322f9bd206e.txt";
const HYPERSHIFT = "002_dae76a3af6eab790.txt";
const DECKHOUSE = "003_85b971024233d67f.txt";
const DRUID = "004_56d1f3a10b998262.txt";

function source({ skip }: TestContext, file: string, binding: Binding = {}): RunbookSource {
  const url = new URL(`../../../shared/pages/${file.endsWith(".md") ? "markdown/" : ""}${file}`, import.meta.url);
  if (!existsSync(url)) skip("the publishers' runbooks are not in ../shared/pages");
  return { file, text: readFileSync(url, "utf8"), binding, bindingFile: null, scripts: {} };
}

/** A command as written is named by its lines, `111-116`, so that this file copies none. */
function expectPlan(
  read: RunbookSource,
  byHand: readonly (readonly [lines: string, on: string | null, instead?: string])[],
): void {
  const lines = read.text.split("\n");
  const spaced = (text: string): string => text.replaceAll(/\s+/g, " ").trim();
  const values = Object.entries(read.binding.values ?? {});
  const wanted = byHand.flatMap(([ranges, on, instead]) =>
    ranges.split(" ").map((range) => {
      const [first = 0, last = first] = range.split("-").map(Number);
      const written = values.reduce(
        (text, [key, value]) => (key.startsWith("<") ? text.replaceAll(key, value) : text),
        lines.slice(first - 1, last).join("\n"),
      );
      return [first, on, instead ?? spaced(written)];
    }),
  );
  const { questions, rows } = resolvePlan(read, null);
  expect(questions).toEqual([]);
  expect(rows.map(({ command, line, on }) => [line, on, spaced(command)])).toEqual(wanted);
}

test("the plan of hypershift.md", (context) => {
  const binding = {
    follow: "Recovery from Quorum Loss",
    values: { CLUSTER_NAME: "demo" },
    skip: { "c. Make a copy": "b is done" },
    do: { "pods -l app=etcd-data": "oc wait", "pods -l app=etcd -w": "oc rollout status" },
  };
  expectPlan(source(context, "hypershift.md", binding), [
    ["85", "workstation", 'CLUSTER_NAME="demo"'],
    ["86 87 93 104 110 111-116 119 122", "workstation"],
    ["125 132 135", null, "b is done"],
    ["141 146 153 156-189", "workstation"],
    ["197", "workstation", "oc wait"],
    ["200 203 206 207 210-215 218 224 229", "workstation"],
    ["234", "workstation", "oc rollout status"],
    ["240", "workstation"],
  ]);
});

test("the plan of druid.md", (context) => {
  const binding = {
    follow: "Recovery",
    values: {
      "<etcd-name>": "main",
      "<sts-name>": "main",
      "<namespace>": "default",
      "<space separated lease names>": "a b c",
    },
    skip: { "kubectl delete lease -l": "done" },
    do: {
      "Change the initial-cluster field": "./edit.sh",
      "Change the initial-advertise-peer-urls": "./edit.sh",
      "Change the advertise-client-urls": "./edit.sh",
      "kubectl get pods <etcd-name-0>": "kubectl wait",
    },
  };
  expectPlan(source(context, "druid.md", binding), [
    ["38 48 56 64 70 89", "workstation"],
    ["91", null, "done"],
    ["107 127 148", "workstation", "./edit.sh"],
    ["159", "workstation"],
    ["167", "workstation", "kubectl wait"],
    ["179 186 196 206 224", "workstation"],
  ]);
});

test("the plan of rke2.md", (context) => {
  const binding = {
    follow: "Snapshot Restore Steps > Multiple Servers",
    machines: { "all server nodes": "each server", N1: "survivor", "N2 and N3": "each replacement" },
    values: { "<PATH-TO-SNAPSHOT>": "/backup/nightly.db" },
  };
  expectPlan(source(context, "rke2.md", binding), [
    ["235", "each server"],
    ["246-248 257", "survivor"],
    ["262 267", "each replacement"],
  ]);
});

test.for([
  [MICROK8S, "21 61", "99 100 101 102 103 106 110 112"],
  [RANCHER, "11 22 27 30 47 52 53 104", "26 33"],
  [
    HYPERSHIFT,
    "21 23 24 25 26 27 29 32 38 40 51 52 53 55 57 58 59 69 72 76 78 114 116 118 120 121 123 130 132 134 136 138 139 140 142",
    "64 66",
  ],
  [DECKHOUSE, "25 31 40 57 86 99 108 128 142 158", "37 52 73 148"],
  [DRUID, "39 47 53 59 63 78 80 96 102 112 113 119 124 130 138", "89"],
] as const)("%s: each command is in the plan, or is asked about", ([file, planned, inSentences], context) => {
  const { questions, rows } = resolvePlan(source(context, file), null);
  expect(rows.map(({ line }) => line).join(" ")).toBe(planned);
  expect(questions.map(({ line }) => String(line))).toEqual(expect.arrayContaining(inSentences.split(" ")));
});

test.for([
  ["etcd-recovery-2025-10.md", [106, 112, 118, 129, 135, 141].map((line) => `${line} missing-backslash`), []],
  ["rke2.md", ["291 missing-backslash", "329 unclosed-fence"], []],
  ["hypershift.md", ["63 missing-namespace"], ["102 fence-as-text", "197 does-not-wait", "5 similar-name"]],
  [
    "druid.md",
    ["91 blank-in-selector", "38 missing-namespace", "89 missing-namespace"],
    ["167 placeholder", "70 deletes-before-backup"],
  ],
  [MICROK8S, [], ["110 similar-name"]],
  [RANCHER, [], ["97 similar-name", "47 placeholder", "104 placeholder"]],
  [
    HYPERSHIFT,
    ["38 missing-namespace"],
    ["64 fence-as-text", "114 does-not-wait", "3 similar-name", "37 similar-name"],
  ],
  [DECKHOUSE, ["136 typographic-dash", "162 typographic-dash"], ["99 joined-lines", "158 joined-lines"]],
  [
    DRUID,
    ["31 typographic-dash", "80 blank-in-selector", "39 missing-namespace", "78 missing-namespace"],
    ["102 placeholder", "119 placeholder", "63 deletes-before-backup", "89 similar-name"],
  ],
] as const)("%s: its real mistakes are found, and no other error", ([file, errors, notes], context) => {
  const found = lint(source(context, file).text, file);
  const at = (wanted: string): string[] =>
    found.filter(({ level }) => level === wanted).map(({ line, rule }) => `${line} ${rule}`);
  expect(at("error")).toEqual(errors);
  expect(at("note")).toEqual(expect.arrayContaining([...notes]));
});
