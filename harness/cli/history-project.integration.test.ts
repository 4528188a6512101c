import { appendFileSync, cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { commitChange } from "../../fixtures/helpers/git-project.ts";
import { writeFilesIn } from "../../fixtures/helpers/sites/write-files.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { digestsOfDrill } from "../runner/load/drill-digests.ts";
import { loadDrill } from "../runner/load/load-scenario.ts";
import { writeSkippedRun } from "../runner/supervisor/skipped-run.ts";
import { PLATFORMS } from "./init/drill-module.ts";

const SITE = join(import.meta.dirname, "../../fixtures/released/0.8.0/site");

const { drillbook, terminal } = setUpCommandLine([]);
const at = (path: string): string => join(terminal().cwd, path);

async function history(): Promise<string> {
  const earlierLength = terminal().out().length;
  expect(await drillbook("history"), terminal().err()).toBe(0);
  return terminal().out().slice(earlierLength);
}

function writeDrill(platform: string, options = ""): void {
  writeFilesIn(terminal().cwd, { "drillbook.config.json": "{}" });
  writeFilesIn(at("drills/hang"), {
    "drill.ts": `import { defineDrill, ${platform}, pause } from "drillbook";
      const fault = pause({ targets: "one", temporary: { forMs: 5000 } });
      export default defineDrill({ title: "A member hangs", cluster: ${platform}(${options}), fault, runbook: null });`,
  });
}

test.for([...PLATFORMS.map(({ value }) => [value, ""]), ["etcd", '{ site: "../../site" }']])(
  "prints init commands that add a drill for each main disaster on %s(%s)",
  async ([platform = "", options]) => {
    if (options) cpSync(SITE, at("site"), { recursive: true });
    writeDrill(platform, options);

    const commands = (await history()).match(/init --fault .*/g) ?? [];
    for (const command of commands) expect(await drillbook(...command.split(" ")), terminal().err()).toBe(0);

    expect(commands.length).toBeGreaterThan(2);
    expect(await history()).not.toContain("init --fault");
  },
);

test("leaves no runbook behind for an unknown disaster", async () => {
  expect(await drillbook("init", "--fault=flood", "--platform=etcd")).toBe(2);
  expect(existsSync(at("runbooks/flood.md"))).toBe(false);
});

test("adds a skipped run once", async () => {
  writeDrill("etcd");
  await writeSkippedRun(at("reports"), { drillId: "hang", control: "none", seed: 1, reason: "No Docker." });

  await history();

  expect(await history()).toMatch(/hang +no result[^]*No Docker/);
  expect(terminal().err()).toContain("Found no new runs. The history has 1 run.");
});

test("gives a drill other digests only when its own files change", async () => {
  expect(await drillbook("init")).toBe(0);
  cpSync(SITE, at("site"), { recursive: true });
  writeDrill("etcd", '{ site: "../../site" }');

  const digestsOf = async (id: string) => {
    const entry = { id, file: at(`drills/${id}/drill.ts`) };
    return digestsOfDrill(entry, await loadDrill(entry));
  };
  const example = await digestsOf("quorum-loss");
  const onSite = await digestsOf("hang");

  appendFileSync(at("site/hosts/etcd-1/etc/default/etcd"), "ETCD_SNAPSHOT_COUNT=5\n");
  expect(await digestsOf("quorum-loss")).toEqual(example);
  expect(await digestsOf("hang")).toEqual({ ...onSite, site: expect.not.stringContaining(onSite.site) });

  appendFileSync(at("drills/quorum-loss/runbook.md"), readFileSync(at("drills/hang/drill.ts")));
  expect(await digestsOf("quorum-loss")).toEqual({ ...example, runbook: expect.not.stringContaining(example.runbook) });
});

test("gives a site another digest when a file that its setup names changes", async () => {
  cpSync(SITE, at("site"), { recursive: true });
  appendFileSync(at("site/site.yaml"), "setup: prepare.sh\n");
  writeFilesIn(terminal().cwd, { "site/prepare.sh": "#!/bin/sh\ncp pki/member.pem /etc/\n", "pki/member.pem": "a" });
  writeDrill("etcd", '{ site: "../../site" }');
  commitChange(terminal().cwd);

  const entry = { id: "hang", file: at("drills/hang/drill.ts") };
  const before = await digestsOfDrill(entry, await loadDrill(entry));
  appendFileSync(at("pki/member.pem"), "b");

  expect((await digestsOfDrill(entry, await loadDrill(entry))).site).not.toBe(before.site);
});
