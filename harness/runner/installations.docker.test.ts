/** Drills on machines that a site's own installer has built. Docker provides their image, and apt their etcd. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { startDrillbook, type DrillbookProcess } from "../../fixtures/helpers/live/drillbook-process.ts";
import { installedSiteFiles } from "../../fixtures/helpers/sites/installed-site.ts";
import { writeRepository } from "../../fixtures/helpers/sites/run-project.ts";
import { writeFiles } from "../../fixtures/helpers/sites/write-files.ts";
import { findEngine } from "../sandbox/programs/index.ts";

/** The base image may have to be built first. */
const OPTIONS = { timeout: 600_000 };
const SECRET = "h0rse-battery-st4ple";

const DRILL = `import { commands, defineDrill, etcd, script } from "drillbook";

export default defineDrill({
  title: "etcd is stopped",
  cluster: etcd({ site: "../../site" }),
  fault: commands({ effect: "is stopped", targets: "all", run: "systemctl stop etcd", symptom: "! systemctl is-active etcd" }),
  runbook: script("restore.sh"),
});`;

interface Command extends DrillbookProcess {
  readonly project: string;
  /** The private folders that exist now, such as the copy of the installed machines. */
  readonly listCopies: () => readonly string[];
}

/** Starts a command with one drill for each runbook. @param runbooks each one's lines, by the drill's name. */
async function startDrills(
  context: TestContext,
  siteFiles: Readonly<Record<string, string>>,
  runbooks: Readonly<Record<string, readonly string[]>>,
  flags: readonly string[] = [],
): Promise<Command> {
  const engine = await findEngine();
  if ("reason" in engine) context.skip(engine.reason);

  const files: Record<string, string> = { ...siteFiles };
  files["drillbook.config.json"] = '{ "scenarios": "drills", "builtIn": false }';
  for (const [name, lines] of Object.entries(runbooks)) {
    files[`drills/${name}/drill.ts`] = DRILL;
    files[`drills/${name}/restore.sh`] = ["#!/bin/bash", "set -e", ...lines, ""].join("\n");
  }

  const project = await writeRepository(files);
  const stateDir = writeFiles({});
  const argv = ["run", ...Object.keys(runbooks), "--rate=20", ...flags];
  const listCopies = (): readonly string[] => globSync("drillbook/drillbook-private-*", { cwd: stateDir });
  return { ...startDrillbook(argv, { cwd: project, stateDir }), project, listCopies };
}

function installLogsOf({ project }: Command): readonly string[] {
  return globSync(join(project, "reports/*/evidence/install.log")).map((file) => readFileSync(file, "utf8"));
}

test(
  "installs once for two drills, and fails the one whose program the installer leaves out",
  OPTIONS,
  async (context) => {
    const firstLines = [
      "echo install $RANDOM$RANDOM",
      "echo kv-1 >members.txt",
      `API_TOKEN=${SECRET}`,
      "echo $API_TOKEN | tee /root/token",
      "ssh kv-1 systemctl reboot",
      "until ssh kv-1 test -e /run/systemd/system -a ! -e /run/nologin; do sleep 1; done",
    ];
    const site = { ...installedSiteFiles({ firstLines }), "site/members.txt": "nobody\n" };
    const runbooks = {
      start: ["cat /root/token", "ssh $(cat ../../site/members.txt) systemctl start etcd"],
      "needs-jq": ["ssh kv-1 jq --version"],
    };

    await using command = await startDrills(context, site, runbooks);
    await command.ended;

    const output = command.out() + command.err();
    expect(output).toMatch(/^PASSED {2}start: /m);
    expect(output).toMatch(/Install +The machines were built from debian:13 by site\/install.sh\. That took /);
    expect(output).toMatch(/^FAILED {2}needs-jq: [^]*make your installer add it/m);

    const [firstLog, secondLog] = installLogsOf(command);
    expect(firstLog).toMatch(/^install \d+$/m);
    expect(secondLog).toBe(firstLog);

    const reportFiles = globSync(join(command.project, "reports/**/*.{html,json,log,txt}"));
    expect(reportFiles.filter((file) => readFileSync(file, "utf8").includes(SECRET))).toEqual([]);
    await expect.poll(command.listCopies).toEqual([]);
  },
);

test("breaks all drills at the installer's line, without a second install", OPTIONS, async (context) => {
  const firstLines = [
    "echo install $RANDOM$RANDOM",
    "/usr/lib/apt/apt-helper download-file http://get.example.com/a /tmp/a",
  ];
  const runbook = ["ssh kv-1 systemctl start etcd"];
  const flags = ["--jobs=2", "--retries=1"];

  await using command = await startDrills(
    context,
    installedSiteFiles({ firstLines }),
    { a: runbook, b: runbook },
    flags,
  );
  const { exitCode } = await command.ended;

  const output = command.out() + command.err();
  expect(output.match(/^BROKEN {2}[ab]: the installer stopped at site\/install.sh:5$/gm), output).toHaveLength(2);
  expect(output).toContain("5 | /usr/lib/apt/apt-helper download-file");
  expect(output).toContain("downloads: [get.example.com]");
  expect(exitCode).toBe(3);

  const [firstLog, ...laterLogs] = installLogsOf(command);
  expect(laterLogs).toEqual([firstLog]);
  await expect.poll(command.listCopies).toEqual([]);
});

test("breaks a drill whose playbook matches no host", OPTIONS, async (context) => {
  const site = {
    "site/site.yaml": `baseImage: debian:13
hosts: { kv-1: { address: 192.0.2.21 } }
install: { playbook: site.yml, inventory: hosts.ini }`,
    "site/hosts.ini": "[database]\nkv-1\n",
    "site/site.yml": "- hosts: etcd\n  tasks:\n    - apt: { name: etcd-server }\n",
  };

  await using command = await startDrills(context, site, { start: ["ssh kv-1 systemctl start etcd"] });
  await command.ended;

  expect(command.out() + command.err()).toMatch(/^BROKEN {2}start: the installer site\/site.yml matched no host/m);
});

test.for(["SIGINT", "SIGKILL"] as const)(
  "keeps no copy after %s during the install",
  OPTIONS,
  async (signal, context) => {
    // The installer must still be running when the signal arrives.
    const site = installedSiteFiles({ firstLines: ["sleep 600"] });
    await using command = await startDrills(context, site, { start: ["ssh kv-1 systemctl start etcd"] });
    await command.waitForOutput("Running the site's installer");
    expect(command.listCopies()).not.toEqual([]);

    command.kill(signal);
    await command.ended;

    await expect.poll(command.listCopies).toEqual([]);
  },
);

test("starts a script on the next member while the first one waits for a quorum", OPTIONS, async (context) => {
  const files = installedSiteFiles({ names: ["kv-1", "kv-2"] });
  const cluster = "kv-1=http://192.0.2.21:2380,kv-2=http://192.0.2.22:2380";
  const setArguments = `set -- "$(hostname)" "192.0.2.2$(hostname | tail -c 2)" ${cluster}`;
  const site = {
    "site/site.yaml": String(files["site/site.yaml"]).replace("install.sh", "member.sh, on: each member"),
    "site/member.sh": String(files["site/member.sh"])
      .replace("pipefail", () => `pipefail\n${setArguments}`)
      .replace(" --no-block", ""),
  };
  const start = ["ssh kv-1 systemctl start --no-block etcd", "ssh kv-2 systemctl start etcd"];

  await using command = await startDrills(context, site, { start });
  await command.ended;

  expect(command.out() + command.err()).toMatch(/^PASSED {2}start: /m);
});
