import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { assert, expect, test } from "vitest";
import { loadOutline } from "../read/outline.ts";
import { Project } from "../read/project.ts";
import { chooseDrill, type ChoiceFlags } from "./choices.ts";
import { renderDrillModule } from "./drill-module.ts";

const RESTORE_ETCD = "etcdutl snapshot restore /b/etcd.db --data-dir /var/lib/etcd\nsystemctl restart kubelet";
const ANSWERS = { platform: "kind", fault: "all-corrupt", backup: "none", controlPlanes: "1" };

/** Drafts the drill for a script that restores etcd, and then runs `command`. */
async function draftDrill(command: string, flags: ChoiceFlags = {}) {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-choices-"));
  const cwd = folder.path;
  const script = `${RESTORE_ETCD}\n${command}\n`;
  writeFileSync(join(cwd, "r.sh"), script);

  const stream = new PassThrough();
  const terminal = { cwd, environment: {}, stdout: stream, stderr: stream };

  const runbook = loadOutline("r.sh", script, cwd);
  const choice = await chooseDrill(runbook, { ...ANSWERS, ...flags }, new Project(cwd, []), terminal);
  const output = String(stream.read());
  assert(choice !== undefined, output);
  return { drill: renderDrillModule(runbook.file, choice, String), output };
}

test.each([
  "kubectl -n shop exec -i db-0 -- psql </b/etcd-day/shop.sql",
  "kubectl -n shop cp dump.rdb cache-0:/data/",
  "kubectl -n shop port-forward db-0 9000 &\nshopctl import dump",
  "velero restore create --from-backup b --include-namespaces shop",
])("drafts an application if a restore of etcd is followed by %j", async (command) => {
  const { drill } = await draftDrill(command);

  expect(drill).toMatch(/application: \{\s+name: "shop"/);
  expect(drill).toContain('r.sh", { on: "master-0"');
});

test.each(["kubectl -n shop get pods", "kubectl -n kube-system exec $POD -- true", "./load-data"])(
  "only offers an application if a restore of etcd is followed by %j",
  async (command) => {
    const { drill, output } = await draftDrill(command);

    expect(drill).not.toContain("application:");
    expect(output).toContain("--application");
  },
);

test.each([
  ["yes", "./load-data"],
  ["no", "kubectl exec probe -- nslookup kubernetes"],
])("obeys --application %s despite %j", async (application, command) => {
  const { drill } = await draftDrill(command, { application });

  expect(drill.includes("application:")).toBe(application === "yes");
});

test.each([
  { application: "no", fault: "volume-lost" },
  { application: "yes", platform: "etcd", fault: "all-killed" },
])("refuses the flags %j", async (flags) => {
  await expect(draftDrill("true", flags)).rejects.toThrow("--application");
});
