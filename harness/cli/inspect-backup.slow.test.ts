/** What `inspect` says of a backup or a damaged folder, compared with what etcd then does. */
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import fc from "fast-check";
import { afterAll, expect, test, type TestContext } from "vitest";
import { putKeys, startLoneEtcd } from "../../fixtures/helpers/live/lone-etcd.ts";
import { programsOrSkip } from "../../fixtures/helpers/live/programs.ts";
import { withHash } from "../../fixtures/builders/inspect/archives.ts";
import { runInspect } from "../../fixtures/helpers/inspect-command.ts";

const root = mkdtempSync(join(tmpdir(), "drillbook-backups-"));
afterAll(() => rmSync(root, { recursive: true }));
const pathOf = (name: string): string => join(root, name);
const sh = async (script: string) => execa("bash", ["-eo", "pipefail", "-c", script], { cwd: root, reject: false });

const OLD = "3.5.21";
const NEW = "3.6.14";
const KEYS = Array.from({ length: 200 }, (_, index) => `secret-name-${index}`);
const VALUE = "secret-value".padEnd(500, ".");

async function inspect(...args: readonly string[]): Promise<{ code: number; out: string }> {
  const { code, out } = await runInspect(root, ...args);
  expect(out).not.toMatch(/secret-(?:name|value)/);
  return { code, out };
}

let backupsMade: Promise<void> | undefined;

/** Makes the backups and the data folder `good` once. Returns the paths of etcd by version. */
async function setUp(context: TestContext): Promise<Record<string, string>> {
  const programs = await programsOrSkip(context, `etcd@${OLD}`, `etcd@${NEW}`);
  const etcds = { [OLD]: programs[`etcd-${OLD}`] ?? "", [NEW]: programs[`etcd-${NEW}`] ?? "" };
  await (backupsMade ??= makeBackups(etcds));
  return etcds;
}

async function makeBackups(etcds: Record<string, string>): Promise<void> {
  for (const [version, name] of [
    [OLD, "old"],
    [NEW, "good"],
  ] as const) {
    await using etcd = startLoneEtcd(etcds[version] ?? "", pathOf(name), "--snapshot-count=50");
    await etcd.isUp;
    await putKeys(etcd, ["deleted", ...KEYS, ...KEYS.slice(0, 10)], VALUE);
    await etcd.ctl("del", "deleted");
    await etcd.ctl("snapshot", "save", pathOf(`${name}.db`));
    await etcd.kill();
    cpSync(pathOf(`${name}/member/snap/db`), pathOf(`${name}-copy.db`));
  }

  cpSync(pathOf("good"), pathOf("changed"), { recursive: true });
  await using etcd = startLoneEtcd(etcds[NEW] ?? "", pathOf("changed"), "--strict-reconfig-check=false");
  await etcd.isUp;

  const alarm = async (action: string, name: string): Promise<unknown> =>
    fetch(`${etcd.url}/v3/maintenance/alarm`, {
      method: "POST",
      body: JSON.stringify({ action, alarm: name, memberID: 1 }),
    });

  await etcd.ctl("compact", "213", "--physical");
  await etcd.ctl("snapshot", "save", pathOf("compacted.db"));
  for (const name of ["NOSPACE", "CORRUPT"]) {
    await alarm("ACTIVATE", name);
    await etcd.ctl("snapshot", "save", pathOf(`${name}.db`));
    await alarm("DEACTIVATE", name);
  }

  await etcd.ctl("member", "add", "joining", "--learner", "--peer-urls=http://127.0.0.1:1");
  await etcd.ctl("snapshot", "save", pathOf("learner.db"));
  await etcd.ctl("user", "add", "root:password");
  await etcd.ctl("auth", "enable");
  await etcd.ctl("--user=root:password", "snapshot", "save", pathOf("auth.db"));

  const good = readFileSync(pathOf("good.db"));
  const changed = Buffer.from(good.toString("latin1").replace("secret-value", "secret-valuE"), "latin1");
  writeFileSync(pathOf("byte.db"), changed);
  writeFileSync(
    pathOf("newer.db"),
    withHash(Buffer.from(good.toString("latin1", 0, good.length - 32).replaceAll("3.6.0", "3.7.0"), "latin1")),
  );
  writeFileSync(pathOf("page.db"), withHash(withoutPagesOf(good.subarray(0, -32), "secret-name-77")));
}

function withoutPagesOf(database: Buffer, text: string): Buffer {
  const bytes = Buffer.from(database);
  for (let found = bytes.indexOf(text); found >= 0; found = bytes.indexOf(text)) {
    bytes.fill(0, found - (found % 4096), found - (found % 4096) + 4096);
  }
  return bytes;
}

/** What etcd does with a restored snapshot: `serves` all keys and a write, or where it stops. */
async function restoreForReal(etcd: string, ...flags: readonly string[]) {
  rmSync(pathOf("restored"), { recursive: true, force: true });
  const args = ["snapshot", "restore", pathOf("plain"), `--data-dir=${pathOf("restored")}`, ...flags];
  if ((await execa(join(dirname(etcd), "etcdutl"), args, { reject: false })).failed) return { does: "no restore" };
  return serve(etcd, "restored");
}

async function serve(program: string, folder: string): Promise<{ does: string; revision?: string }> {
  await using etcd = startLoneEtcd(program, pathOf(folder));
  if (!(await etcd.isUp)) return { does: "no start" };

  try {
    const reply = await etcd.ctl("--user=root:password", "get", "", "--prefix", "--keys-only", "-w=json");
    const { count, header } = JSON.parse(reply) as { count?: number; header: { revision: number } };
    await etcd.ctl("--user=root:password", "put", "new", "1");
    return { does: count === KEYS.length ? "serves" : `serves ${count ?? 0} keys`, revision: String(header.revision) };
  } catch {
    return { does: "refuses" };
  }
}

/** The kind, how to make `backup` and to unpack it, what `inspect` says, and the version that restores it. */
const KINDS: readonly (readonly [kind: string, make: string, unpack: string, says: RegExp, version?: string])[] = [
  ["whole", "cp good.db backup", "cat", /200 keys at revision 213\n.*default\n.*none\n.*off\n/],
  ["the current version", "cp good.db backup", "cat", /written by +etcd 3\.6\n.*200 keys/],
  ["compacted after a deletion", "cp compacted.db backup", "cat", /PASSED/],
  ["cut, with the size of a hash left over", "head -c -4096 good.db >backup", "cat", /SHA-256/],
  ["cut at a page", "head -c -4128 good.db >backup", "cat", /: it is truncated/],
  ["cut in half", "head -c 100001 good.db >backup", "cat", /is truncated/],
  ["a zeroed hash", "{ head -c -32 good.db; head -c 32 /dev/zero; } >backup", "cat", /SHA-256/],
  ["no hash", "head -c -32 good.db >backup", "cat", /--skip-hash-check/],
  ["a newline after the hash", "{ cat good.db; echo; } >backup", "cat", /truncated or extended.*--skip-hash-check/],
  ["a hot copy", "cp good-copy.db backup", "cat", /--skip-hash-check/],
  ["a changed byte", "cp byte.db backup", "cat", /SHA-256/],
  ["a zeroed page under a right hash", "cp page.db backup", "cat", /page \d+ has the id 0/],
  ["empty", ": >backup", "cat", /it is empty/],
  ["zeros", "head -c 65568 /dev/zero >backup", "cat", /does not begin like/],
  ["an error page", "echo '<Error><Code>AccessDenied</Code></Error>' >backup", "cat", /does not begin like/],
  ["gzip", "gzip <good.db >backup", "gunzip", /PASSED/],
  ["gzip, cut", "gzip <good.db >whole; head -c -100 whole >backup", "gunzip", /cannot be unpacked/],
  ["gzip of nothing", "gzip </dev/null >backup", "gunzip", /holds no snapshot/],
  [
    "zip",
    "rm -f a.zip; echo >state; python3 -m zipfile -c a.zip state good.db; mv a.zip backup",
    "python3 -m zipfile -e backup unzipped; cat unzipped/good.db",
    /in the archive/,
  ],
  ["tar with other files", "echo >state; tar -czf backup state good.db", "tar -xzO good.db", /in the archive/],
  ["gzip in tar", "gzip <good.db >inner; tar -cf backup inner", "tar -xO | gunzip", /PASSED/],
  [
    "xz",
    "python3 -c 'import lzma, sys; sys.stdout.buffer.write(lzma.compress(sys.stdin.buffer.read()))' <good.db >backup",
    "python3 -c 'import lzma, sys; sys.stdout.buffer.write(lzma.decompress(sys.stdin.buffer.read()))'",
    /PASSED/,
  ],
  ["tar, cut", "tar -cf whole good.db; head -c 50000 whole >backup", "tar -xO", /cannot be unpacked/],
  ["an older version", "cp old.db backup", "cat", /etcd 3\.5/],
  ["the same older version", "cp old.db backup", "cat", /etcd 3\.5/, OLD],
  ["a newer version, on 3.5", "cp good.db backup", "cat", /that is a downgrade/, OLD],
  ["labelled with a newer version, on 3.6", "cp newer.db backup", "cat", /Use 3\.7 or later/],
  ["the alarm NOSPACE", "cp NOSPACE.db backup", "cat", /NOSPACE alarm/],
  ["the alarm CORRUPT", "cp CORRUPT.db backup", "cat", /CORRUPT alarm/],
  ["a learner", "cp learner.db backup", "cat", /default, unstarted \(learner\)/],
  ["authentication", "cp auth.db backup", "cat", /authentication +on/],
];

test.for(KINDS)("agrees with etcd on a backup: %s", async ([, make, unpack, says, version = NEW], context) => {
  const etcd = (await setUp(context))[version] ?? "";
  expect(await sh(make)).toMatchObject({ exitCode: 0 });

  const { code, out } = await inspect("backup", `--with=etcd=${version}`);
  expect(out).toMatch(says);

  const isUnpacked = !(await sh(`{ ${unpack}; } <backup >plain`)).failed;
  const real = isUnpacked ? await restoreForReal(etcd) : { does: "no unpacking" };
  expect(real.does === "serves", `etcd: ${real.does}\n${out}`).toBe(code === 0);

  if (code === 0) expect(out).toContain(`200 keys at revision ${real.revision}`);
  else if (code === 4) expect(await restoreForReal(etcd, "--skip-hash-check")).toMatchObject({ does: "serves" });
  else expect(code).toBe(1);
});

test.for(["cp aged.gz backup", "tar -cf backup aged.gz"])(
  "takes the age from gzip's header: %s",
  async (make, context) => {
    await setUp(context);
    await sh(`cp good.db aged; touch -d '10 days ago' aged; gzip -f aged; touch aged.gz; ${make}`);
    const { code, out } = await inspect("backup", "--max-age=26h");
    expect([code, out]).toEqual([1, expect.stringMatching(/older than .* in the archive/)]);
  },
);

test.for([
  [
    "bzip2",
    'python3 -c \'import bz2; open("inner", "wb").write(bz2.compress(open("good.db", "rb").read()))\'; tar -czf backup inner',
  ],
  ["openssl", "openssl enc -aes256 -pbkdf2 -k a <good.db >backup"],
] as const)("does not call a backup damaged that is packed with %s", async ([program, make], context) => {
  await setUp(context);
  await sh(make);
  expect(await inspect("backup")).toEqual({
    code: 4,
    out: expect.stringContaining(`packed with ${program}`) as string,
  });
});

test("passes a fuzzed backup only if it is unchanged or hashed again", { timeout: 120_000 }, async (context) => {
  await setUp(context);
  await sh("gzip <good.db >good.gz; tar -cf good.tar good.db; python3 -m zipfile -c good.zip good.db");

  // Most bytes are values. Aim at the heads of pages and archives, and at their ends.
  const edit = fc.record({ page: fc.nat(), offset: fc.integer({ min: -128, max: 300 }), byte: fc.nat(255) });
  const file = fc.constantFrom("good.db", "rehashed", "rehashed", "good.gz", "good.tar", "good.zip");
  const property = fc.asyncProperty(
    file,
    fc.array(edit, { minLength: 1 }),
    fc.option(fc.nat(), { freq: 2 }),
    async (name, edits, cut) => {
      const original = readFileSync(pathOf(name === "rehashed" ? "good.db" : name));
      let bytes: Buffer = Buffer.from(original);
      for (const { byte, offset, page } of edits) {
        bytes[((page % Math.ceil(bytes.length / 4096)) * 4096 + offset + bytes.length) % bytes.length] = byte;
      }

      if (name === "rehashed") bytes = withHash(bytes.subarray(0, -32));
      else if (cut !== null) bytes = bytes.subarray(0, cut % bytes.length);
      writeFileSync(pathOf("fuzzed"), bytes);

      const { code, out } = await inspect("fuzzed");
      expect([0, 1, 4], out).toContain(code);

      if (name === "good.db") expect(code === 0).toBe(bytes.equals(original));
    },
  );

  await fc.assert(property, { numRuns: 600 });
});

const zeroPage = (folder: string): void =>
  writeFileSync(
    pathOf(`${folder}/member/snap/db`),
    withoutPagesOf(readFileSync(pathOf(`${folder}/member/snap/db`)), "secret-name-77"),
  );
const empty = (pattern: string) => (folder: string) =>
  globSync(pathOf(`${folder}/member/${pattern}`)).forEach((file) => truncateSync(file));

test.for([
  ["a zeroed page", zeroPage, true],
  ["an empty database", empty("snap/db"), true],
  ["an empty WAL", empty("wal/*.wal"), true],
  ["empty .snap files", empty("snap/*.snap"), false],
] as const)("agrees with etcd on a folder, and on its archive, with %s", async ([, damage, isFatal], context) => {
  const etcd = (await setUp(context))[NEW] ?? "";
  await sh("rm -rf folder; cp -a good folder");
  damage("folder");
  const { code, out } = await inspect("folder");
  await sh("tar -czf folder.tar.gz folder");
  expect(await inspect("folder.tar.gz")).toMatchObject({ code });

  await sh("rm -rf tried; cp -a folder tried");
  expect([code, (await serve(etcd, "tried")).does], out).toEqual(isFatal ? [1, "no start"] : [0, "serves"]);
});

test("reports a zeroed page in the database of a restored member", async (context) => {
  const etcd = (await setUp(context))[NEW] ?? "";
  await sh("cp good.db plain");
  await restoreForReal(etcd);
  zeroPage("restored");

  expect(await inspect("restored")).toMatchObject({ code: 1 });
});
