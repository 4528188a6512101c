import { appendFileSync, chmodSync, copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { folderDisk } from "../disk/open-disk.ts";
import { watchMemberContainers } from "./member-containers.ts";

const NAME_LABEL = "name";
const MEMBER = { node: "n1", container: "etcd", label: NAME_LABEL };

let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), "drillbook-containers-"))));
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function installFakeDocker(): string {
  const path = join(dir, "docker");
  copyFileSync(new URL("../../../../fixtures/helpers/machine/fake-docker.sh", import.meta.url), path);
  chmodSync(path, 0o755);
  mkdirSync(join(dir, "inspections"));
  writeFileSync(join(dir, "events"), "");
  return path;
}

let inspectionCount = 0;

/** Queues an answer of `docker inspect`. */
function queueInspection(restartCount: number, variables: readonly string[] | null): void {
  const inspection = {
    RestartCount: restartCount,
    State: { Restarting: false, Pid: 7 },
    Path: "etcd",
    Args: ["--name=n1"],
    Config: { Env: variables, User: "" },
    Mounts: [],
  };
  inspectionCount++;
  writeFileSync(join(dir, "inspections", String(inspectionCount).padStart(3, "0")), JSON.stringify(inspection));
}

function emitStart(id: string, restartCount: number): void {
  queueInspection(restartCount, ["ETCD_NAME=n1", "X_TOKEN=y"]);
  emitEvent("start", id);
}

function emitEvent(action: "start" | "die", id: string): void {
  const attributes = { [NAME_LABEL]: "etcd", exitCode: "1" };
  const event = { Action: action, Actor: { ID: id, Attributes: attributes }, timeNano: 1_700_000_000_000_000_000 };
  appendFileSync(join(dir, "events"), `${JSON.stringify(event)}\n`);
}

test("attributes a start to the restart policy, to its requester, or else to the runbook", async () => {
  await using scratch = scratchRun();
  const { recorder, run } = scratch;
  const engine = { client: installFakeDocker(), host: `unix://${dir}/socket` };
  await using containers = watchMemberContainers({ ...MEMBER, disk: folderDisk(dir), engine, run, recorder });

  await containers.start("etcd", "harness");
  emitStart("c1", 0);
  emitEvent("die", "c1");
  emitStart("c1", 1);
  emitEvent("die", "c1");
  emitStart("c1", 0);
  await vi.waitFor(() => expect(scratch.processEvents()).toHaveLength(5), { timeout: 10_000 });

  await containers.start("etcd", "control");
  emitEvent("die", "c1");
  // An automatic restart comes before the requested start.
  emitStart("c1", 1);
  emitEvent("die", "c1");
  emitStart("c1", 0);
  await vi.waitFor(() => expect(scratch.processEvents()).toHaveLength(9), { timeout: 10_000 });

  expect(scratch.processEvents()).toEqual([
    "started n1/etcd by harness",
    "exited n1/etcd exit 1 by itself",
    "started n1/etcd by itself",
    "exited n1/etcd exit 1 by itself",
    "started n1/etcd by runbook",
    "exited n1/etcd exit 1 by itself",
    "started n1/etcd by itself",
    "exited n1/etcd exit 1 by itself",
    "started n1/etcd by control",
  ]);
  expect(scratch.entries[2]).toMatchObject({
    pid: 7,
    command: ["etcd", "--name=n1"],
    variables: ["ETCD_NAME=n1", "X_TOKEN"],
  });
}, 30_000);

test("attributes a start to the runbook after the harness's own start has failed", async () => {
  await using scratch = scratchRun();
  const { recorder, run } = scratch;
  const engine = { client: installFakeDocker(), host: `unix://${dir}/socket` };
  await using containers = watchMemberContainers({ ...MEMBER, disk: folderDisk(dir), engine, run, recorder });
  await expect(containers.start("broken", "harness")).rejects.toThrow("broken");

  queueInspection(0, null);
  const event = { Action: "start", Actor: { ID: "c1", Attributes: { [NAME_LABEL]: "broken" } }, timeNano: 1 };
  appendFileSync(join(dir, "events"), `${JSON.stringify(event)}\n`);
  await vi.waitFor(() => expect(scratch.processEvents()).toEqual(["started n1/broken by runbook"]), {
    timeout: 10_000,
  });
}, 30_000);
