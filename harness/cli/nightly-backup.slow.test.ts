/** Runs the script of the guide "Test last night's backup" against the S3 server that `withBucket()` uses. */
import {
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { execa } from "execa";
import { assert, expect, test, type TestContext } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { loopbackAddress, putKeys, startLoneEtcd } from "../../fixtures/helpers/live/lone-etcd.ts";
import { programsOrSkip } from "../../fixtures/helpers/live/programs.ts";
import { startProgram } from "../../fixtures/helpers/live/started-program.ts";
import { writeFilesIn } from "../../fixtures/helpers/sites/write-files.ts";
import { CHOWN, ONE_MEMBER, ONE_MEMBER_PLAN, ONLY_DISK_LOST } from "../../fixtures/suites/verdicts/runbook-parts.ts";

const GUIDE = readFileSync(new URL("../../docs/how-to/test-last-nights-backup.md", import.meta.url), "utf8");
const CLI = join(import.meta.dirname, "drillbook.js");

const S3_USER = "drillbook";
const S3_PASSWORD = "drillbook-bucket";

const KEY = "/shop/private-name";
const VALUE = "private-value";
/** etcdctl prints JSON with base64, and `--hex` is another way out. */
const PRIVATE_TEXTS = [KEY, VALUE].flatMap((text) => [text, btoa(text), Buffer.from(text).toString("hex")]);

/** It prints the stored data, as a runbook's last check often does. */
const RUNBOOK = ONE_MEMBER.replace(
  "systemctl start etcd",
  "systemctl start etcd\netcdctl get /shop --prefix\netcdctl get /shop --prefix -w json",
);

interface Night {
  readonly backups: readonly { readonly ageHours: number; readonly isTruncated?: boolean }[];
  readonly runbook?: string;
}

interface Job {
  readonly exitCode: number | undefined;
  readonly log: string;
  /** The files in `reports`. */
  readonly artifacts: readonly string[];
}

function writeProject(project: string, runbook: string): void {
  const [, script] = /```bash\n(.*?)```/s.exec(GUIDE) ?? [];
  assert(script !== undefined, "the guide has no script");

  writeFilesIn(project, {
    "test-backup.sh": script,
    "package.json": '{ "type": "module" }',
    "drillbook.config.json": '{ "scenarios": "drills", "builtIn": false }',
    "restore.md": runbook,
    "restore.plan.yaml": JSON.stringify({ runbook: "restore.md", variables: ["ETCDCTL_*"], ...ONE_MEMBER_PLAN }),
    "drills/restore/drill.ts": `import { defineDrill, etcd, loseData } from "drillbook";
export default defineDrill({ title: "restore", runbook: "../../restore.md", settings: { convergeWithinMs: 12_000 }, ${ONLY_DISK_LOST} });`,
  });

  mkdirSync(join(project, "node_modules/.bin"), { recursive: true });
  symlinkSync(CLI, join(project, "node_modules/.bin/drillbook"));
}

async function takeSnapshot(program: string, folder: string): Promise<Buffer> {
  await using etcd = startLoneEtcd(program, join(folder, "production"));
  await etcd.isUp;
  await putKeys(etcd, [KEY], VALUE);
  await etcd.ctl("snapshot", "save", join(folder, "snapshot.db"));

  return readFileSync(join(folder, "snapshot.db"));
}

function readArtifacts(project: string): readonly string[] {
  const paths = globSync(join(project, "reports/**")).filter((path) => statSync(path).isFile());
  return paths.map((path) => (path.endsWith(".gz") ? gunzipSync(readFileSync(path)) : readFileSync(path)).toString());
}

/** Uploads each backup into a directory of its own, and runs the job. Expects it to reveal and leave no data. */
async function runJob(context: TestContext, { backups, runbook = RUNBOOK }: Night): Promise<Job> {
  await skipWithoutMachines(context);
  const { etcd = "", rclone = "" } = await programsOrSkip(context, "etcd", "etcdctl", "etcdutl", "rclone");
  const jq = await execa("jq", ["--version"], { reject: false });
  if (jq.failed) context.skip("Install jq.");

  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-night-"));
  const at = (name: string): string => join(folder.path, name);
  for (const name of ["project", "s3/backups", "tmp"]) mkdirSync(at(name), { recursive: true });
  writeProject(at("project"), runbook);

  const address = `${loopbackAddress()}:9000`;
  await using server = startProgram(rclone, [
    "serve",
    "s3",
    `--addr=${address}`,
    `--auth-key=${S3_USER},${S3_PASSWORD}`,
    at("s3"),
  ]);
  await expect.poll(server.output).toContain(address);

  const run = execa({
    cwd: at("project"),
    all: true,
    env: {
      PATH: [dirname(rclone), dirname(process.execPath), process.env["PATH"]].join(":"),
      TMPDIR: at("tmp"),
      XDG_STATE_HOME: at("state"),
      RCLONE_CONFIG_S3_TYPE: "s3",
      RCLONE_CONFIG_S3_PROVIDER: "Rclone",
      RCLONE_CONFIG_S3_ENDPOINT: `http://${address}`,
      RCLONE_CONFIG_S3_ACCESS_KEY_ID: S3_USER,
      RCLONE_CONFIG_S3_SECRET_ACCESS_KEY: S3_PASSWORD,
    },
  });

  const snapshot = await takeSnapshot(etcd, folder.path);
  for (const { ageHours, isTruncated } of backups) {
    const takenAt = new Date(Date.now() - ageHours * 3_600_000);
    writeFileSync(at("upload.db"), isTruncated ? snapshot.subarray(0, -4096) : snapshot);
    utimesSync(at("upload.db"), takenAt, takenAt);
    await run`rclone copyto ${at("upload.db")} s3:backups/etcd/${ageHours}-hours-ago/snapshot.db`;
  }

  await run`npx --no-install drillbook read restore.md --accept`;
  const { all: log, exitCode } = await run({ reject: false })`bash test-backup.sh`;
  const artifacts = readArtifacts(at("project"));

  const published = [log, ...artifacts].join("\n");
  expect(PRIVATE_TEXTS.filter((text) => published.includes(text))).toEqual([]);
  expect(readdirSync(at("tmp")).filter((name) => name !== "node-compile-cache")).toEqual([]);
  return { exitCode, log, artifacts };
}

test("passes with a fresh backup, and publishes none of its data", async (context) => {
  const { artifacts, exitCode, log } = await runJob(context, { backups: [{ ageHours: 3 }, { ageHours: 27 }] });

  expect(exitCode, log).toBe(0);
  expect(log).toMatch(/^PASSED .*from snapshot\.db \(3[^)]* old/ms);
  expect(artifacts).not.toEqual([]);
});

test("fails a runbook without chown, and publishes none of the data", async (context) => {
  const { exitCode, log } = await runJob(context, { backups: [{ ageHours: 3 }], runbook: RUNBOOK.replace(CHOWN, "") });

  expect(exitCode, log).toBe(1);
  expect(log).toContain("run chown -R etcd:etcd /var/lib/etcd");
});

test.for([
  { problem: "is stale", backups: [{ ageHours: 27 }], exitCode: 1, reason: /"failed",\s+"text": ".*old/ },
  { problem: "is a week old", backups: [{ ageHours: 168 }], exitCode: 2, reason: /There is no backup in/ },
  {
    problem: "is truncated, although an older one is intact",
    backups: [{ ageHours: 3, isTruncated: true }, { ageHours: 20 }],
    exitCode: 1,
    reason: /cannot be restored/,
  },
])("fails before the drill if the newest backup $problem", async ({ backups, exitCode, reason }, context) => {
  const job = await runJob(context, { backups });

  expect(job).toEqual({ exitCode, log: expect.stringMatching(reason), artifacts: [] });
});
