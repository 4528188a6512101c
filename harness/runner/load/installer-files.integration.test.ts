import { join } from "node:path";
import { assert, expect, test } from "vitest";
import { createRepository } from "../../../fixtures/helpers/git-project.ts";
import { loadCases } from "../affected/inputs.ts";

const DRILL = `import { defineDrill, etcd, loseMachines, playbook } from "drillbook";

export default defineDrill({
  title: "A machine is lost",
  cluster: etcd({ site: "../../site" }),
  fault: loseMachines({ targets: "one" }),
  runbook: playbook("../../PLAYBOOK"),
});`;

/** Returns the files that `compare` takes for a part of the drill. */
async function comparedFilesOf(playbook: string, files: Readonly<Record<string, string>>): Promise<readonly string[]> {
  const root = createRepository({
    "site/site.yaml": `baseImage: debian:13
hosts: { kv-1: { address: 192.0.2.21 }, kv-2: { address: 192.0.2.22 }, kv-3: { address: 192.0.2.23 } }
trackedFiles: [README.md]
install: { playbook: ../${playbook} }`,
    "drills/replace/drill.ts": DRILL.replace("PLAYBOOK", playbook),
    "drills/other/restore.sh": "true",
    "README.md": "",
    [playbook]: "- hosts: all\n  roles: [etcd]\n",
    ...files,
  });

  const entry = { id: "replace", file: join(root, "drills/replace/drill.ts") };
  const [loaded] = await loadCases({ entry, cwd: root, roots: [root] });
  assert(loaded !== undefined && "description" in loaded, JSON.stringify(loaded));
  return Object.keys(loaded.description.files).map((subject) => subject.replace(/^file /, ""));
}

test("counts an installer's directory, the directories that it names, and its playbook if that is the runbook too", async () => {
  const ownFiles = {
    "ansible/ansible.cfg": "[defaults]\nroles_path = ../roles\n",
    "roles/etcd/templates/etcd.conf.j2": "",
    "roles/etcd/files/etcd.service": "",
  };

  const files = await comparedFilesOf("ansible/site.yml", { ...ownFiles, "app/main.go": "" });

  expect(files).toEqual(expect.arrayContaining(["ansible/site.yml", ...Object.keys(ownFiles)]));
  expect(files).not.toContain("app/main.go");
});

test("leaves out Markdown and other drills if the installer's directory is the repository", async () => {
  const files = await comparedFilesOf("site.yml", { "roles/etcd/files/etcd.service": "" });

  expect(files).toContain("roles/etcd/files/etcd.service");
  expect(files).not.toContain("README.md");
  expect(files).not.toContain("drills/other/restore.sh");
});
