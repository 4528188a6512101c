import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { assert, expect, test } from "vitest";
import { loadOutline } from "../read/outline.ts";
import { Project } from "../read/project.ts";
import { chooseDrill, type ChoiceFlags } from "./choices.ts";
import { renderDrillModule } from "./drill-module.ts";

const SCRIPT = "kubectl -n shop exec -i db-0 -- psql </b/shop.sql";
const ANSWERS = { platform: "kind", fault: "all-corrupt", backup: "none", members: "1" };

async function interview(flags: ChoiceFlags) {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-choices-"));
  const cwd = folder.path;
  writeFileSync(join(cwd, "r.sh"), SCRIPT);
  writeFileSync(join(cwd, "install.sh"), "true");

  const stream = new PassThrough();
  const terminal = { cwd, environment: {}, stdout: stream, stderr: stream };

  const runbook = loadOutline("r.sh", SCRIPT, cwd);
  const choice = await chooseDrill(runbook, flags, new Project(cwd, []), terminal);
  return { choice, output: String(stream.read()) };
}

async function createDrill(flags: ChoiceFlags = {}) {
  const { choice, output } = await interview({ ...ANSWERS, ...flags });

  assert(choice !== undefined, output);
  return { drill: renderDrillModule("r.sh", choice, String), output };
}

test.each(["etcd", "kind", "microk8s", "rke"])(
  "offers one disaster for a majority's lost data on %s",
  async (platform) => {
    const { output } = await interview({ platform });

    expect(output.match(/Two of three members lose their data/g)).toHaveLength(1);
  },
);

test("accepts a disaster that the menu leaves out with --fault", async () => {
  const { drill } = await createDrill({ platform: "etcd", fault: "majority-data-lost", members: "3" });

  expect(drill).toContain('loseData({ targets: "majority" })');
});

test.each(["quorum-loss", "quota-full"])("leaves etcd's options to the installer for %s", async (fault) => {
  const hosts = "kv-1=192.0.2.21,kv-2=192.0.2.22,kv-3=192.0.2.23";
  const { choice, output } = await interview({ install: "install.sh", hosts, fault, backup: "none" });

  assert(choice !== undefined, output);
  expect(renderDrillModule("r.sh", choice, String)).toMatch(/cluster: etcd\(\{ site: "[^"]+" \}\)/);
});

test("only offers an application, whatever the runbook calls", async () => {
  const { drill, output } = await createDrill();

  expect(drill).not.toContain("application:");
  expect(output).toContain("--application");
});

test("adds an application with --application yes", async () => {
  const { drill } = await createDrill({ application: "yes" });

  expect(drill).toContain("application:");
});

test.each(["1", "5"])("gives etcd the number of members in --members %s", async (members) => {
  const { drill } = await createDrill({ platform: "etcd", fault: "all-killed", members });

  expect(drill).toContain(`etcd({ members: ${members} })`);
});

test("gives MicroK8s a single node with --members 1", async () => {
  const { drill } = await createDrill({ platform: "microk8s", fault: "all-data-lost" });

  expect(drill).toContain("microk8s({ members: 1 })");
});

test.each([
  [{ application: "no", fault: "volume-lost" }, "--application"],
  [{ application: "yes", platform: "etcd", fault: "all-killed" }, "--application"],
  [{ members: "5" }, "--members"],
  [{ platform: "microk8s", fault: "all-data-lost", members: "5" }, "--members"],
])("refuses the flags %j", async (flags, message) => {
  await expect(createDrill(flags)).rejects.toThrow(message);
});
