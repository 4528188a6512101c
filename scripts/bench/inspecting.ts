/** Benchmarks `inspect` on a snapshot of 1 GB, against sha256sum. */
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { join } from "node:path";
import { execa, execaNode } from "execa";
import { startLoneEtcd } from "../../fixtures/helpers/live/lone-etcd.ts";
import { resolvePrograms } from "../../harness/sandbox/programs/index.ts";
import { measureRounds, median, resultRow } from "./figures.ts";

/** With 2 kB a key, as in Kubernetes, a key takes half a page of the database. */
const VALUE_BYTES = 1800;
const KEYS = 490_000;
/** etcd's limit for one transaction. */
const KEYS_PER_REQUEST = 128;
const PRINT_PEAK = 'data:text/javascript,process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';

export async function benchInspect(folder: string, rounds: number): Promise<readonly string[]> {
  const file = await writeSnapshot(folder, KEYS);
  const cli = new URL("../../harness/cli/drillbook.js", import.meta.url);
  const measured = await measureRounds(rounds, async () => {
    const sha256sum = await execa("sha256sum", [file]);
    const { durationMs, stderr } = await execaNode(cli, ["inspect", file], { nodeOptions: ["--import", PRINT_PEAK] });
    return { seconds: durationMs / 1000, ratio: durationMs / sha256sum.durationMs, peakMb: Number(stderr) * 1.024e-3 };
  });

  const label = `inspecting ${(statSync(file).size / 1e9).toFixed(2)} GB with ${KEYS.toLocaleString("en")} keys / sha256sum`;
  return [
    resultRow(label, measured.ratio, "times", { atMost: 2 }, `${median(measured.seconds).toFixed(1)} s`),
    resultRow("its peak memory, Node included", measured.peakMb, "MB", { atMost: 200 }),
  ];
}

/** Writes `snapshot.db` into the folder, and returns its path. */
export async function writeSnapshot(folder: string, keyCount: number): Promise<string> {
  const [program] = await resolvePrograms(["etcd"], { progress: console.log });
  await using etcd = startLoneEtcd(
    program?.path ?? "",
    join(folder, "data"),
    "--unsafe-no-fsync",
    "--election-timeout=1000",
  );

  await etcd.isUp;
  const value = randomBytes(VALUE_BYTES).toString("base64");

  for (let first = 0; first < keyCount; first += KEYS_PER_REQUEST) {
    const success = Array.from({ length: Math.min(KEYS_PER_REQUEST, keyCount - first) }, (_, index) => ({
      requestPut: { key: btoa(`/registry/pods/production/checkout-7d9c5b6f4-${first + index}`), value },
    }));
    const response = await fetch(`${etcd.url}/v3/kv/txn`, { method: "POST", body: JSON.stringify({ success }) });
    const reply = await response.text();
    if (!response.ok) throw new Error(reply);
  }

  await etcd.ctl("snapshot", "save", join(folder, "snapshot.db"));
  return join(folder, "snapshot.db");
}
