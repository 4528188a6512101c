/** The part that both substrates share: machines in a run's work folder. */
import { randomBytes } from "node:crypto";
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, type RunContext } from "../../core/index.ts";
import type { Recorder } from "../../ledger/index.ts";
import type { Substrate } from "../substrate.ts";
import { openGroup } from "./group.ts";
import { openMachines, type Site } from "./machines.ts";

export interface SubstrateOptions {
  readonly run: RunContext;
  readonly recorder: Recorder;
}

/** What tells one substrate from another. */
export type Facts = Pick<Substrate, "absentCapabilities" | "engine" | "isolation" | "kind">;

/** @throws DrillError `harness` when the work folder holds something that is not this run's; `environment` when the site cannot be made. */
export async function substrateOn(
  facts: Facts,
  { recorder, run }: SubstrateOptions,
  makeSite: () => Promise<Site>,
): Promise<Substrate> {
  await using opened = new AsyncDisposableStack();
  const nonce = await claimWorkFolder(run);
  opened.defer(async () => removeWorkFolder(run.workDir, nonce));
  const group = opened.use(await openGroup(run.runId, run.workDir));
  const site = opened.use(await makeSite());
  const { createNode, createWorkstation, leftRunning, ...machines } = await openMachines({
    run,
    recorder,
    site,
    group: group.folder,
  });
  opened.use(machines);
  const all = opened.move();
  let disposal: Promise<void> | undefined;
  return {
    ...facts,
    createNode,
    createWorkstation,
    leftRunning,
    [Symbol.asyncDispose]: () => (disposal ??= all.disposeAsync()),
  };
}

/** Identifies the folder's owner. */
const NONCE_FILE = ".drillbook-run";

/**
 * Makes the work folder, with a nonce that says whose it is.
 * @returns the nonce.
 * @throws DrillError `harness` when something is in it.
 */
async function claimWorkFolder({ runId, workDir }: Pick<RunContext, "runId" | "workDir">): Promise<string> {
  await mkdir(workDir, { recursive: true, mode: 0o700 });
  if ((await readdir(workDir)).length > 0) {
    throw new DrillError(
      "harness",
      "provision",
      `the work folder ${workDir} is not empty; run ${runId} needs one of its own, for it is removed at the end`,
    );
  }
  const nonce = `${runId}:${randomBytes(16).toString("hex")}`;
  await writeFile(join(workDir, NONCE_FILE), nonce, { mode: 0o600 });
  return nonce;
}

/** Leaves the folder alone if its owner has changed. */
async function removeWorkFolder(workDir: string, nonce: string): Promise<void> {
  const found = await readFile(join(workDir, NONCE_FILE), "utf8").catch(() => null);
  if (found === nonce) await rm(workDir, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });
}
