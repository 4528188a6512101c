import { globSync, mkdirSync, mkdtempDisposableSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { startDrillbook } from "../../fixtures/live/drillbook-process.ts";
import { skipWithoutMachines } from "../../fixtures/live/hosts.ts";
import { programsOrSkip } from "../../fixtures/live/programs.ts";

/** A step, a service, a check and the drill's own file each print a secret without its name. */
const FILES = {
  "drill.ts": `import { defineDrill, etcd, kill, script } from "drillbook";
console.log("canary-argument");
export default defineDrill({
  title: "own",
  cluster: etcd(),
  fault: kill({ targets: "a-follower", temporary: null }),
  runbook: script("start.sh", { on: "failed", args: ["--token", "canary-argument"] }),
  verify: [{ name: "no note is left", on: "each member", run: "! cat /etc/note", within: "1s" }],
});`,
  settings: "UPLOAD_PASSWORD=canary-file\n",
  "start.sh": `#!/bin/bash
. ./settings
echo "$2 $UPLOAD_PASSWORD" | tee /etc/note
# A transient service that ends between two polls gets no log.
systemd-run --unit upload /bin/sh -c "echo $UPLOAD_PASSWORD; exec sleep infinity"
systemctl start etcd
`,
};

function textOf(path: string): string {
  if (!statSync(path).isFile()) return "";

  const bytes = readFileSync(path);
  return String(path.endsWith(".gz") ? gunzipSync(bytes) : bytes);
}

test("keeps a run's secrets out of the terminal, the logs, the reports and the history", async (context) => {
  await skipWithoutMachines(context);
  await programsOrSkip(context, "etcd", "sudo");
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-secrets-"));
  const cwd = project.path;
  mkdirSync(join(cwd, "own"));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, "own", name), text);

  const options = { cwd, stateDir: join(cwd, "state") };
  await using run = startDrillbook(["run", "own/drill.ts", "--rate", "20"], options);
  await run.ended;
  await startDrillbook(["history"], options).ended;

  const output = run.out() + run.err();
  expect(output).toMatch(/no note is left[^]*\[secret\s+left\s+out/);
  expect(output).not.toContain("canary-");

  const files = globSync(["drill-history/**", "reports/**"], { cwd });
  for (const name of ["drill-history/", "upload.log", "worker.log"]) expect(files.join()).toContain(name);
  expect(files.filter((file) => textOf(join(cwd, file)).includes("canary-"))).toEqual([]);

  const [report = ""] = globSync(join(cwd, "reports/*/report.html"));
  expect(textOf(report)).toContain("upload</span> <span>info</span> <span>[secret left out");
});
