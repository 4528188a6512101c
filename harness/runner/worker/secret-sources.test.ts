import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writeFilesIn } from "../../../fixtures/helpers/sites/write-files.ts";
import { defineDrill, etcd, kill } from "../../index.ts";
import { loadCode, type Runbook } from "../../runbook/index.ts";
import { secretSourcesOf } from "./secret-sources.ts";

const VAULT = readFileSync(new URL("../../../fixtures/data/vault/inline.txt", import.meta.url), "utf8");
const PLAYBOOK = "- hosts: all\n  tasks: [command: ls]";
const drill = {
  id: "own",
  ...defineDrill({ title: "own", cluster: etcd(), fault: kill({ targets: "a-follower", temporary: null }) }),
};

test.for([
  { given: "a playbook with a vault", file: "a.yml", text: PLAYBOOK, variables: VAULT, expected: ["vault"] },
  { given: "a playbook without a vault", file: "a.yml", text: PLAYBOOK, variables: "word: a", expected: [] },
  { given: "a vault without Ansible", file: "a.sh", text: "ls", variables: VAULT, expected: [] },
])("finds $expected for $given", ({ expected, file, text, variables }) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-sources-"));
  writeFilesIn(folder.path, { [file]: text, "group_vars/all/main.yml": variables });

  const code = {
    ...loadCode(join(folder.path, file), file),
    part: "recovery" as const,
    case: null,
    timeoutMs: 1,
    hostsByGroup: {},
  };
  const runbook: Runbook = { file, text, sha256: "", steps: [], unset: [], code: [code] };

  expect(secretSourcesOf({ drill, runbook })).toEqual(expected);
});

test("counts allowOutside as a source", () => {
  expect(secretSourcesOf({ drill: { ...drill, allowOutside: true }, runbook: null })).toEqual(["external-network"]);
});
