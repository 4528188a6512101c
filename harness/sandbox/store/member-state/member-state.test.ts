import { mkdir } from "node:fs/promises";
import { test as baseTest, expect } from "vitest";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { systemClock } from "../../../core/index.ts";
import { folderDisk, type Disk, type ProcessStart } from "../../machine/index.ts";
import { DQLITE_FILES } from "../dqlite/files.ts";
import { ETCD_FILES } from "../etcd/files.ts";
import { makeAuthority } from "../index.ts";
import { readMemberState } from "./member-state.ts";

const WAL = "member/wal/0000000000000000-0000000000000000.wal";

const test = baseTest.extend<{ disk: Disk }>({
  disk: async ({ task: _task }, use) => {
    await using scratch = scratchRun();
    await mkdir(scratch.run.workDir);
    await use(folderDisk(scratch.run.workDir));
  },
});

function stateOf(disk: Disk, commandLine: string, fields: Partial<ProcessStart> = {}, files = ETCD_FILES) {
  const defaults = { variables: [], startedAtUnixMs: Infinity, uid: 0, gids: [], workingDir: "/", definitionFiles: [] };
  return readMemberState({ ...defaults, disk, command: commandLine.split(" "), ...fields }, files, systemClock());
}

test("names the file that each setting comes from", async ({ disk }) => {
  await disk.write("/unit", "ExecStart=etcd --name=flag\n");
  await disk.write("/env", "ETCD_NAME=variable\nETCD_DATA_DIR=/data\n# --name=comment\n");
  const variables = ["ETCD_NAME=variable", "ETCD_DATA_DIR=/data"];

  expect(stateOf(disk, "etcd --name=flag", { variables, definitionFiles: ["/unit", "/env"] })).toMatchObject({
    settings: { name: "flag", "data-dir": "/data" },
    settingFiles: [
      { path: "/unit", names: ["name"] },
      { path: "/env", names: ["data-dir"] },
    ],
  });
});

test("ignores the flags when a variable names a configuration file", async ({ disk }) => {
  await disk.write("/srv/etcd.yml", "name: n1\n");
  const state = stateOf(disk, "etcd --data-dir=/new", { variables: ["ETCD_CONFIG_FILE=etcd.yml"], workingDir: "/srv" });

  expect(state.ignoredSettings).toEqual({ "data-dir": "/new" });
  expect(state.data).toMatchObject({ path: "/srv/n1.etcd", found: "missing" });
});

test("finds a container's data through its volume, and notices a folder on no volume", async ({ disk }) => {
  await disk.write(`/restored/${WAL}`, "");
  const mounts = [{ source: "/restored", destination: "/data" }];

  expect(stateOf(disk, "etcd --data-dir=/data", { mounts }).data).toMatchObject({ path: "/restored", found: "data" });
  expect(stateOf(disk, "etcd --data-dir=/restored", { mounts }).data).toMatchObject({ isInContainer: true });
});

test("names the part that a data directory lacks", async ({ disk }) => {
  await disk.write(`/only-log/${WAL}`, "");
  await disk.write("/only-database/member/snap/db", "");
  await disk.write("/only-vote/metadata1", "");

  expect(stateOf(disk, "etcd --data-dir=/only-log").data?.lacks).toBe("database");
  expect(stateOf(disk, "etcd --data-dir=/only-database").data?.lacks).toBe("log");
  expect(stateOf(disk, "kine --storage-dir=/only-vote", {}, DQLITE_FILES).data?.lacks).toBe("log");
});

test("looks for the WAL in wal-dir", async ({ disk }) => {
  await disk.write(`/fast/${WAL}`, "");
  await disk.write("/data/member/snap/db", "");
  const dataWith = (walDir: string) => stateOf(disk, `etcd --data-dir=/data --wal-dir=${walDir}`).data;

  expect(dataWith("/fast/member/wal")?.found).toBe("data");
  expect(dataWith("/fast/member/wal")?.lacks).toBeUndefined();
  expect(dataWith("/elsewhere")).toMatchObject({ found: "empty", lacks: "log" });
});

test("tells a certificate's names, and that its key and its CA are others", async ({ disk }) => {
  const authority = await makeAuthority("old");
  const stranger = await makeAuthority("new");
  const { certificate } = await authority.issue({ name: "n1", addresses: ["n1", "10.0.0.1"], usages: ["server"] });
  await disk.write("/crt", certificate);
  await disk.write("/key", stranger.key);
  await disk.write("/ca", stranger.certificate);

  const [file] = stateOf(disk, "etcd --cert-file=/crt --key-file=/key --trusted-ca-file=/ca").tlsFiles;
  expect(file?.certificate).toMatchObject({
    names: ["n1", "10.0.0.1"],
    usages: ["server"],
    matchesKey: false,
    isTrusted: false,
  });
});

test("reads dqlite's id from the folder that its address links to", async ({ disk }) => {
  await disk.write("/backend/metadata1", "");
  await disk.write("/backend/info.yaml", "ID: 42\nAddress: n1:9001\n");
  await disk.symlink("/backend", "/demo/n1:9001");

  const { data } = stateOf(disk, "dqlite-demo --dir=/demo --db=n1:9001", {}, DQLITE_FILES);
  expect(data).toMatchObject({ path: "/backend", found: "data", memberId: "42" });
});
