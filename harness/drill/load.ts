/** Declares and validates k6 scripts. */
import { createHash } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { readThreshold } from "../measure/index.ts";
import { makeAuthority } from "../system/index.ts";
import { inspectK6Script } from "../tools/index.ts";
import { loadEnvironment, type LoadScript } from "../workload/index.ts";

/** A script of k6; made by `k6`. */
export interface Load {
  /** Relative to the scenario's folder. */
  readonly k6: string;
}

/** The k6 script in this file, relative to the scenario's folder. What it finds in `__ENV`: `loadEnvironment`. */
export function k6(file: string): Load {
  return { k6: file };
}

/**
 * Has k6 parse a script, with dummy certificates and endpoints.
 * @param shown how the file is called on record and in messages.
 * @throws DrillError `usage` with k6's own words when it refuses the script, and for a threshold that cannot be judged on a
 * phase.
 */
export async function inspectLoad(
  program: string,
  { path, shown, signal }: { readonly path: string; readonly shown: string; readonly signal: AbortSignal },
): Promise<LoadScript> {
  const folder = await mkdtemp(join(tmpdir(), "drillbook-load-"));
  try {
    const { certificate: authority, issue } = await makeAuthority("drillbook");
    const { certificate, key: privateKey } = await issue({ name: "client", usages: ["client"] });
    const nowhere = { clientUrl: "https://127.0.0.1:1", authority, certificate, privateKey };
    const environment = await loadEnvironment(folder, [nowhere]);
    const inspected = await inspectK6Script(program, path, { environment, signal });
    if ("refusal" in inspected) throw refusal(`k6 refuses ${shown}; nothing was started.\n${inspected.refusal}`);
    const thresholds = Object.entries(inspected.options.thresholds ?? {}).flatMap(([metric, all]) =>
      all.map((one) => ({ metric, expression: typeof one === "string" ? one : one.threshold })),
    );
    const unread = thresholds.find(({ expression }) => readThreshold(expression) === null);
    if (unread !== undefined)
      throw refusal(
        `${shown}: the threshold ${unread.metric} ${unread.expression} cannot be judged on a part of the run: how much is counted depends on how long that lasts. Use \`rate\`, which is per second; nothing was started.`,
      );
    const sha256 = createHash("sha256")
      .update(await readFile(path))
      .digest("hex");
    return { path, plan: { script: { file: shown, sha256 }, thresholds } };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function refusal(message: string): DrillError {
  return new DrillError("usage", "read load", message);
}
