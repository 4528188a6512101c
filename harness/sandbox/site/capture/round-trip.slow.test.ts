/** Captures the machines of the sites in fixtures/data/sites/, which stand for production. */
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { runCase } from "../../../../fixtures/suites/backups/run-case.ts";
import {
  captureInto,
  expectUntouched,
  runOn,
  startHosts,
  type Captured,
} from "../../../../fixtures/helpers/sites/capture-cluster.ts";
import { readFiles } from "../../../../fixtures/helpers/sites/read-files.ts";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";
import { EXIT_OPEN_QUESTIONS } from "../../../cli/read/command.ts";
import { captureSite } from "../index.ts";

type Files = Readonly<Record<string, string>>;

const FIXTURES = join(import.meta.dirname, "../../../../fixtures/data/sites");
const KEY = "/etc/ssl/old-key.pem";
const KUBECONFIG = "/root/.kube/config";

const LAYOUTS = [
  { layout: "debian", unit: "etcd", settings: "/etc/default/etcd", addition: "ETCD_REGION=CANARY\n" },
  { layout: "flags", unit: "etcd", settings: "/etc/systemd/system/etcd.service", addition: "# root: CANARY\n" },
  { layout: "yaml", unit: "kv", settings: "/etc/kv/kv.yml", addition: "backup-password: CANARY\n" },
] as const;

function below(folder: string, files: Files): Files {
  return Object.fromEntries(Object.entries(files).map(([path, text]) => [join(folder, path), text]));
}

function withCanaries(site: Files, { addition, layout, settings, unit }: (typeof LAYOUTS)[number]): Files {
  const canaries = readdirSync(join(FIXTURES, layout, "hosts")).map((host) =>
    below(`hosts/${host}`, {
      [settings]: site[`hosts/${host}${settings}`] + addition,
      [`/etc/systemd/system/${unit}.service.d/backup.conf`]: `[Service]
Environment="DB_PASSWORD=a CANARY" COLOUR=CANARY
EnvironmentFile=/etc/backup.env
`,
      "/etc/backup.env":
        'ETCD_ROOT_PASSWORD=CANARY\nSIGNING="-----BEGIN PRIVATE KEY-----\nCANARY==\n-----END PRIVATE KEY-----"\n',
    }),
  );
  return Object.assign({}, site, ...canaries);
}

/** Starts the machines of a site, and captures them into a new project that has only the hand-written `site.yaml`. */
async function startAndCapture(context: TestContext, site: Files, siteYaml: string): Promise<Captured> {
  await using hosts = await startHosts(context, site);
  const [first] = hosts.cluster.nodes;
  assert.ok(first !== undefined);

  const secrets = [KEY, KUBECONFIG, `${first.dataDir}/old.db`];
  await runOn(first.machine, `mkdir -p ${dirname(KEY)} ${dirname(KUBECONFIG)}; echo CANARY | tee ${secrets.join(" ")}`);

  const project = writeFiles({ "site/site.yaml": siteYaml });
  const capture = async (): Promise<Captured> => captureInto(project, hosts.names, hosts.environment);
  return await expectUntouched(first.machine, { dataDir: first.dataDir, secrets }, capture);
}

test.for(LAYOUTS)(
  "captures $layout without canaries, and the same from a drill of the capture",
  async (variant, context) => {
    const { layout } = variant;
    const production = withCanaries(readFiles(join(FIXTURES, layout)), variant);
    const siteYaml = production["site.yaml"]?.replaceAll(/ \{ address: .* \}/g, "") ?? "";

    const first = await startAndCapture(context, production, siteYaml);
    expect(first.sent).not.toMatch(/CANARY|PRIVATE KEY/);
    expect(first.files["site.yaml"]).toMatch(/^databaseBytes: \d+$/m);
    expect(Object.values(first.files)).toContain("ETCD_ROOT_PASSWORD=\nSIGNING=\n");

    const drills = below("drills", readFiles(join(FIXTURES, "drills")));
    const ownDrills = Object.entries(drills).filter(([path]) => ["drills", `drills/${layout}`].includes(dirname(path)));
    const project = writeFiles({
      "drillbook.config.json": "{}",
      ...below(layout, first.files),
      ...Object.fromEntries(ownDrills),
    });
    const { output, result } = await runCase(project, `${layout}.restore`);
    expect(result.outcome, output).toBe("passed");

    const second = await startAndCapture(context, first.files, siteYaml);
    expect(second.files).toEqual(first.files);
  },
);

test("withholds a command's arguments, drills with the answer, and keeps it in the next capture", async (context) => {
  const site = readFiles(join(FIXTURES, "flags"));
  const unit = "hosts/db1/etc/systemd/system/etcd.service";
  const siteYaml = `${site["site.yaml"]}stubs: [/usr/local/bin/redis-cli]\n`;
  const wrapped = "ExecStart=/bin/sh -c 'mkdir -p /data; exec nice -n 1 $1'";
  const commands = `ExecStartPost=redis-cli -a zqSecret1 ping\n${wrapped}\n\n`;
  const unitText = site[unit]?.replace(/ExecStart=(.*?)\n\n/s, commands) ?? "";
  const production = { ...site, "site.yaml": siteYaml, [unit]: unitText };
  const drills = below("drills", readFiles(join(FIXTURES, "drills")));
  const project = writeFiles({
    "drillbook.config.json": "{}",
    "site/site.yaml": siteYaml,
    "drills/disasters.ts": drills["drills/disasters.ts"] ?? "",
    ...below("drills/flags", readFiles(join(FIXTURES, "drills/flags"))),
    "drills/flags/drill.ts": drills["drills/flags/drill.ts"]?.replace("../../flags", "../../site") ?? "",
  });

  {
    await using hosts = await startHosts(context, production);
    const { files, output, sent } = await captureInto(project, hosts.names, hosts.environment, EXIT_OPEN_QUESTIONS);
    expect(sent + output + Object.values(files).join()).not.toContain("zqSecret1");
    expect(output).toContain(`${unit}:4: ExecStartPost=redis-cli -a __WITHHELD__ __WITHHELD__\n`);

    const answered = files[unit]?.replace(/^ExecStartPost=.*/m, "ExecStartPost=redis-cli -a test ping") ?? "";
    writeFileSync(join(project, "site", unit), answered);
    expect((await captureInto(project, hosts.names, hosts.environment)).files).toEqual({ ...files, [unit]: answered });
  }

  const { output, result } = await runCase(project, "flags.restore");
  expect(result.outcome, output).toBe("passed");
});

test("captures through sudo, and not from a host with an unknown key", async (context) => {
  const site = readFiles(join(FIXTURES, "yaml"));
  const users = "users: { ops: { sudo: true }, guest: {} }\n";
  await using hosts = await startHosts(context, { ...site, "site.yaml": site["site.yaml"] + users });
  const options = { folder: "site", cwd: writeFiles({}), environment: hosts.environment };

  await expect(captureSite(["guest@kv1"], options)).rejects.toThrow("sudo");
  expect((await captureSite(["ops@kv1"], options)).changes).toContainEqual({
    path: "hosts/kv1/etc/kv/kv.yml",
    change: "created",
  });

  writeFileSync(hosts.environment.KNOWN_HOSTS_FILE, "");
  await expect(captureSite(["kv2"], options)).rejects.toThrow("Host key verification failed");
});
