/** Reaches the runs that are paused, kept or crashed, on this computer and in the image. */
import { existsSync } from "node:fs";
import { Duplex } from "node:stream";
import { connectToRun, enterableRuns } from "../../drill/debug/shell-socket.ts";
import { leftovers } from "../../sandbox/machine/index.ts";
import { cleanLeftovers, type Cleanup } from "../clean.ts";
import { Events } from "../events.ts";
import { NO_INTERRUPTS } from "../interrupts.ts";
import { provideImage } from "./build-image.ts";
import { callImage, type TaskCall } from "./call-image.ts";
import { imageMode, markerFile } from "./consent.ts";
import { startContainer, type ReadyImage } from "./container.ts";
import { findImageEngine } from "./engine.ts";
import type { ResultOf, TaskName } from "./tasks.ts";

type Note = (line: string) => void;

/** Like `cleanLeftovers`, in both places. */
export async function cleanEverywhere(runIds: readonly string[], note: Note): Promise<Cleanup> {
  const localRuns = await leftovers();
  const localIds = runIds.filter((id) => localRuns.some(({ runId }) => runId === id));
  const otherIds = runIds.filter((id) => !localIds.includes(id));

  const image = runIds.length === 0 || otherIds.length > 0 ? await usedImage(note) : undefined;
  if (image === undefined) return cleanLeftovers(runIds);

  // The image comes first, since it refuses an unknown name before anything is removed.
  const cleanups = [await callQuietly(image, { task: "clean", request: { runIds: otherIds } })];
  if (runIds.length === 0 || localIds.length > 0) cleanups.push(await cleanLeftovers(localIds));

  return {
    cleanedRuns: cleanups.flatMap(({ cleanedRuns }) => cleanedRuns),
    removedCopies: cleanups.flatMap(({ removedCopies }) => removedCopies),
    removedData: cleanups.flatMap(({ removedData }) => removedData),
    sparedRuns: cleanups.flatMap(({ sparedRuns }) => sparedRuns),
    failures: cleanups.flatMap(({ failures }) => failures),
  };
}

export async function enterableRunsEverywhere(note: Note): Promise<readonly string[]> {
  const image = await usedImage(note);
  const inImage = image === undefined ? [] : await callQuietly(image, { task: "enterableRuns", request: {} });
  return [...(await enterableRuns()), ...inImage];
}

/** Like `connectToRun`, in both places. */
export async function connectAnywhere(runId: string, note: Note): Promise<Duplex | undefined> {
  const socket = await connectToRun(runId);
  if (socket !== undefined) return socket;

  const image = await usedImage(note);
  if (image === undefined) return undefined;

  const { stderr, stdin, stdout } = await startContainer(image, { program: "shell-worker", args: [runId] });
  stderr.setEncoding("utf8").on("data", note);
  return Duplex.from({ readable: stdout, writable: stdin });
}

/** Who has agreed to a drill in the image has also agreed to entering and removing it. */
async function usedImage(note: Note): Promise<ReadyImage | undefined> {
  if (imageMode() === "never" || !existsSync(markerFile("used"))) return undefined;

  const engine = await findImageEngine();
  if (!("socket" in engine)) {
    note(`Cannot access the runs in Drillbook's Docker image: ${engine.reason}`);
    return undefined;
  }
  return { engine, name: await provideImage(engine, { progress: note, signal: NO_INTERRUPTS.graceful }) };
}

async function callQuietly<Name extends TaskName>(image: ReadyImage, call: TaskCall<Name>): Promise<ResultOf<Name>> {
  return callImage(image, call, { cwd: "/", reporters: [], interrupts: NO_INTERRUPTS }, new Events([]));
}
