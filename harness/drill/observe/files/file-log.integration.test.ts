import { mkdtempDisposableSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test as baseTest, vi } from "vitest";
import { manualClock } from "../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { systemClock } from "../../../core/index.ts";
import { ENTRY_SCHEMAS, type LedgerEntry } from "../../../ledger/index.ts";
import { folderDisk } from "../../../sandbox/machine/index.ts";
import { storeOf, type StoreName } from "../../../sandbox/store/index.ts";
import { FileLog } from "./file-log.ts";

const test = baseTest.runIf(process.platform === "linux");

/** Observes a folder as the disk of n1. */
async function observe(setup: string, store: StoreName = "etcd", clock = systemClock()) {
  const root = mkdtempDisposableSync(join(tmpdir(), "drillbook-files-"));
  const shell = async (command: string) => execa("bash", ["-ec", command], { cwd: root.path });
  await shell(`umask 022; ${setup}`);

  const entries: LedgerEntry[] = [];
  const record = (entry: LedgerEntry): void => void entries.push(ENTRY_SCHEMAS[entry.kind].parse(entry));
  const machine = { name: "n1", disk: folderDisk(root.path), isOn: () => true, isMemberRunning: () => true };
  const { dataFilesIn, dataPartOf } = storeOf({ store });
  const log = new FileLog({ machines: [machine], dataFilesIn, dataPartOf, clock, recorder: { record, flush() {} } });
  await log.start();

  return {
    entries,
    log,
    machine,
    root: root.path,
    step: async (command: string): Promise<string[]> => {
      const count = log.changes.length;
      await shell(command);
      await log.settle();
      return log.changes.slice(count).map(({ change, from, path }) => [change, from, path].filter(Boolean).join(" "));
    },
    [Symbol.dispose]: () => {
      log[Symbol.dispose]();
      root.remove();
    },
  };
}

test.for([
  ["echo new >etc/b", ["created /etc/b"]],
  ["echo new >etc/a", ["rewritten /etc/a"]],
  ["sed -i s/none/new/ etc/a", ["unchanged /etc/a"]],
  ["sed -i.bak s/none/new/ etc/a", ["unchanged /etc/a", "created /etc/a.bak"]],
  ["chmod 600 etc/a", ["access /etc/a"]],
  ["chmod 700 etc", ["access /etc"]],
  ["rm -r etc", ["removed /etc", "removed /etc/a"]],
  ["rm -r etc; echo >etc", ["rewritten /etc", "removed /etc/a"]],
  ["mv etc old; mkdir etc", ["moved /etc /old", "moved /etc/a /old/a", "created /etc"]],
  ["cp -p etc/a b; rm etc/a", ["moved /etc/a /b"]],
  ["cat etc/a >etc/b; rm etc/b", []],
  ["mkdir -p .ansible/tmp .drillbook-1", []],
] as const)("records the effect of %s", async ([command, expected]) => {
  using observed = await observe("mkdir etc; echo old >etc/a");
  expect(await observed.step(command)).toEqual(expected);
});

test.for([
  { pauseMs: 1, owner: "the next step", startMs: 0, pathsBefore: [] },
  { pauseMs: 100, owner: "no step", startMs: 100, pathsBefore: ["/new"] },
])("counts a change in a pause of $pauseMs ms for $owner", async ({ pathsBefore, pauseMs, startMs }) => {
  const clock = manualClock();
  using observed = await observe(":", "etcd", clock);
  writeFileSync(join(observed.root, "new"), "");
  await clock.advance(pauseMs);

  expect(await observed.log.settleBeforeStep()).toBe(startMs);
  expect(observed.log.changes.map(({ path }) => path)).toEqual(pathsBefore);

  await observed.step(":");
  expect(observed.log.changes).toMatchObject([{ path: "/new" }]);
});

const ETCD_DATA = "mkdir -p member/{snap,wal}; touch member/snap/{db,1.snap,2.snap} member/wal/{1,2}.wal";

test.for([
  ["rm -r member/wal", [{ part: "log", count: 2, left: 0 }]],
  ["rm member/snap/db", [{ part: "database", count: 1, left: 0 }]],
] as const)("records what %s removes under a running member", async ([command, removedFiles]) => {
  using observed = await observe(ETCD_DATA);
  await observed.step(command);

  expect(observed.log.changes).toMatchObject([{ path: "/member", removedFiles }]);
});

test("records no change when a running member purges an old file", async () => {
  using observed = await observe(ETCD_DATA);

  expect(await observed.step("rm member/wal/1.wal member/snap/1.snap")).toEqual([]);
});

test.for([
  ["rm data/open-2", [{ part: "log", count: 1, left: 1 }]],
  ["rm data/open-2; echo new >data/open-3", undefined],
] as const)("tells a deletion from a replacement after %s", async ([command, removedFiles]) => {
  using observed = await observe("mkdir data; touch data/open-{1,2}", "dqlite");
  observed.machine.isMemberRunning = () => false;
  await observed.step(":");
  await observed.step(command);

  expect(observed.log.changes.map((change) => change.removedFiles)).toEqual([removedFiles]);
});

test.for([
  ["echo new >member/snap/db", true],
  ["echo new | tee member/wal/1.wal >member/snap/db", undefined],
] as const)("records whether %s writes only the database", async ([command, isOnlyDatabase]) => {
  using observed = await observe(ETCD_DATA);
  observed.machine.isMemberRunning = () => false;
  await observed.step(":");
  await observed.step(command);

  expect(observed.log.changes.map((change) => change.isOnlyDatabase)).toEqual([isOnlyDatabase]);
});

test("goes on watching a folder after it has moved", async () => {
  using observed = await observe("mkdir -p a/b");
  await observed.step("mv a c");
  expect(await observed.step("touch c/b/new")).toEqual(["created /c/b/new"]);
});

test("keeps the time of a change that it finds only when the machine is on again", async () => {
  using observed = await observe(":");
  observed.machine.isOn = () => false;
  await observed.step("touch a");
  await observed.step("ls");
  const nextStepStartMs = await observed.log.settle();

  observed.machine.isOn = () => true;
  expect(await observed.step(":")).toEqual(["created /a"]);
  expect(observed.log.changes[0]?.atMs).toBeLessThan(nextStepStartMs);
});

test("records which unchanged file a copy was made from", async () => {
  using observed = await observe("echo first >a; echo second >b");
  await observed.step("cat a >b");
  expect(observed.log.changes).toMatchObject([{ path: "/b", sameAs: [{ node: "n1", path: "/a" }] }]);
});

test("records no contents, and another digest in each run", async () => {
  using first = await observe(":");
  using second = await observe(":");
  await first.step("echo hunter2 >a");
  await second.step("echo hunter2 >a");

  expect(JSON.stringify(first.entries)).not.toContain("hunter2");
  expect(first.log.changes[0]?.after?.digest).not.toBe(second.log.changes[0]?.after?.digest);
});

test("follows no link, opens no FIFO and reads only the ends of a huge file", async () => {
  using observed = await observe(":");
  await observed.step("ln -s /etc host; mkfifo pipe; truncate -s 1T huge");

  expect(observed.log.changes).toMatchObject([
    { path: "/host", after: { type: "link", target: "/etc" } },
    { path: "/huge", after: { sampleDigest: expect.any(String) } },
  ]);
});

test("counts etcd's files as one folder, and ignores what the running member writes", async () => {
  using observed = await observe("mkdir -p member/{snap,wal}; echo a >member/snap/db");
  expect(await observed.step("echo b >>member/snap/db")).toEqual([]);
  expect(await observed.step("cp -r member copy")).toEqual(["created /copy"]);
  expect(observed.log.changes).toMatchObject([{ after: { type: "data" }, sameAs: [{ path: "/member" }] }]);

  observed.machine.isMemberRunning = () => false;
  expect(await observed.step("echo last >>member/snap/db")).toEqual([]);
  expect(await observed.step("echo other >member/snap/db")).toEqual(["rewritten /member"]);
  expect(await observed.step("rm -r member; cp -r copy member")).toEqual(["removed /member", "created /member"]);
});

test("records a chmod that locks the owner out of one of the store's files", async () => {
  using observed = await observe("mkdir -p member/{snap,wal}; echo a >member/snap/db");
  expect(await observed.step("chmod 400 member/snap/db")).toEqual(["access /member"]);
});

test("keeps dqlite's settings apart from its segments", async () => {
  using observed = await observe("mkdir db; touch db/{metadata1,open-1,info.yaml}", "dqlite");
  expect(await observed.step("cp -r db copy")).toEqual(["created /copy", "created /copy/info.yaml"]);
});

test("lists only a part of a large new folder", async () => {
  using observed = await observe(":");
  expect(await observed.step("mkdir big; touch big/{1..400}")).toHaveLength(51);
  expect(observed.log.changes[0]).toMatchObject({ path: "/big", unlisted: 350 });
});

test("records a gap if too many separate paths change", async () => {
  using observed = await observe(":");
  await observed.step("touch {1..400}");
  expect(observed.entries).toContainEqual(expect.objectContaining({ kind: "change-gap", reason: "overflow" }));
});

test("records a gap if the host has no watch left", async () => {
  using observed = await observe(":");
  vi.spyOn(observed.machine.disk, "watch").mockImplementation(() => {
    throw Object.assign(new Error("no watch left"), { code: "ENOSPC" });
  });

  await observed.step("mkdir new");
  expect(observed.entries).toContainEqual(expect.objectContaining({ kind: "change-gap", reason: "no-watch" }));
});

test("finds a change even if inotify's queue overflowed", async () => {
  using observed = await observe("mkdir busy quiet; touch busy/{0,1} quiet/a");
  const queueLength = Number(readFileSync("/proc/sys/fs/inotify/max_queued_events", "utf8"));

  // Alternate between two files, because inotify merges identical consecutive events.
  for (let count = 0; count <= queueLength; count++) utimesSync(`${observed.root}/busy/${count % 2}`, 1, 1);
  utimesSync(`${observed.root}/quiet/a`, 1, 1);

  expect(await observed.step(":")).toContain("unchanged /quiet/a");
});
