/**
 * A quorum loss drill without Drillbook: one plain bash script that starts three members, kills two, and
 * runs the runbook's blocks one after the other. Drillbook only creates the certificates and settings beforehand.
 */
import { symlink } from "node:fs/promises";
import { join } from "node:path";
import { execa } from "execa";
import { runbookAt } from "../../fixtures/fakes/in-memory/runbook.ts";
import { etcdctlEnvironment } from "../../harness/platforms/etcd/layout.ts";
import { resolvePrograms } from "../../harness/sandbox/programs/index.ts";
import {
  connectToN1,
  CONFIG_FILE_FLAG,
  createMemberFolders,
  SUBNET_PREFIX,
  withRelativePaths,
} from "./member-folder.ts";

/** About as many writes as a drill makes before its fault: 200 per second for 6 s, plus the probes. */
const WRITES_BEFORE_FAULT = 1500;

/**
 * Breaks and recovers etcd with plain bash in `folder`. Returns each step's duration by line and the `total`, in ms.
 * @param snapshot the members' start data. With it, the script also saves backup/snapshot.db before the fault.
 */
export async function timeRecoveryInBash(
  folder: string,
  runbook: string,
  snapshot = "",
): Promise<Record<string, number>> {
  await createMemberFolders(folder, 3);
  for (const { name, path } of await resolvePrograms(["etcd", "etcdctl", "etcdutl"], { progress: console.log })) {
    await symlink(path, join(folder, name));
  }

  await symlink(join(import.meta.dirname, "systemctl.sh"), join(folder, "systemctl"));

  const script = join(import.meta.dirname, "bare-cluster.sh");
  const steps = runbookAt(runbook).steps.filter(({ part }) => part === "recovery");
  const stepArgs = steps.flatMap(({ line, role, text }) => [String(line), role, withRelativePaths(text)]);
  const bash = execa("bash", ["--noprofile", "--norc", script, folder, ...stepArgs], {
    env: { ...environmentOf(folder), SNAPSHOT: snapshot },
    extendEnv: false,
  });

  const durationMsByStep: Record<string, number> = {};
  for await (const line of bash) {
    if (line === "provisioned") await writeKeys(folder).finally(() => bash.stdin.end("\n"));
    const [, name, fromNs, toNs] = /^(\S+) (\d{16,}) (\d{16,})$/.exec(line) ?? [];
    if (name !== undefined) {
      durationMsByStep[name] = (durationMsByStep[name] ?? 0) + (Number(toNs) - Number(fromNs)) / 1e6;
    }
  }

  return durationMsByStep;
}

function environmentOf(folder: string): Record<string, string> {
  const environment: Record<string, string> = {
    PATH: `${folder}:/usr/sbin:/usr/bin:/sbin:/bin`,
    LANG: "C.UTF-8",
    CONFIG_FILE_FLAG,
    SUBNET_PREFIX,
  };

  // The script sets the endpoints.
  for (const [name, value] of Object.entries(etcdctlEnvironment([]))) {
    environment[name] = withRelativePaths(value);
  }

  return environment;
}

/** Writes as much as the drill does before its fault, so that a joining member must fetch as much data. */
async function writeKeys(folder: string): Promise<void> {
  await using store = connectToN1(folder);
  for (let index = 0; index < WRITES_BEFORE_FAULT; index++) {
    const { outcome } = await store.put(`bench/${index % 1000}`, "".padEnd(128, "."));
    if (outcome !== "acknowledged") throw new Error("the bare cluster did not take a write");
  }
}
