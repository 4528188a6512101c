/** Finds or builds what a worker has asked for. In its namespaces, the worker has no network. */
import { messageOf, unique } from "../../core/index.ts";
import { versionsIn } from "../with-values.ts";
import {
  resolvePrograms,
  resolveProgramsWithPackages,
  unpackSnaps,
  type ResolvedProgram,
  type ResolveOptions,
} from "../../sandbox/programs/index.ts";
import type { MessageOf, StartPayload } from "../worker/messages.ts";
import type { RunRequest } from "../request.ts";
import { findOrigin } from "../results/origin.ts";
import type { Session } from "../session.ts";
import type { StartDataOptions } from "./start-data.ts";

/** @param copies gets the unpacked backup, if the drill starts from one. */
export async function prepareStartPayload(
  request: RunRequest,
  ready: MessageOf<"ready">,
  session: Session,
  copies: DisposableStack,
): Promise<StartPayload> {
  const { baseImage, flags = [], nestedDocker, packages } = ready;
  const signal = session.interrupts.graceful;
  const fetchOptions = { progress: session.events.info, status: session.events.status, signal };

  // The worker has just read the runbook. Fetching the programs can take minutes.
  const origin = findOrigin(request, session.cwd);

  const versions = { ...ready.versions, ...versionsIn(request.with) };
  const snaps = ready.snap && (await unpackSnaps(ready.snap, fetchOptions));
  const chartImages = await checkCharts(ready, { ...fetchOptions, versions });
  const images = unique([...(ready.images ?? []), ...chartImages]);

  // Images come first. Without them the drill is skipped, and minutes of building programs would be wasted.
  const hostSupport = await session.hostSupport(request.substrate);
  const hostSetup = await hostSupport.prepare({ baseImage, images, nestedDocker, packages, ...fetchOptions });
  const repositories = hostSetup.baseImage?.repositories ?? [];
  const downloads = ready.downloadRules && (await session.openDownloads({ ...ready.downloadRules, repositories }));

  const pythonVersion = hostSetup.baseImage?.pythonVersion;
  const options = { ...fetchOptions, versions, own: ready.ownPrograms, pythonVersion };
  const { ansiblePackages, programs } = await resolveProgramsWithPackages(ready.programs, options, ready.ansible);
  const etcd = programs.find(({ name }) => name === "etcd");
  const data = await prepareData(ready, { ...fetchOptions, etcd, cleanup: copies });

  if (flags.length > 0) {
    const { refuseUnknownFlags } = await import("../../drill/phases/index.ts");
    // On kind, etcd runs in a pod, and is not among the programs.
    const program = etcd ?? (await resolvePrograms(["etcd", ...ready.programs], options))[0];
    if (program !== undefined) await refuseUnknownFlags(flags, program, signal);
  }

  const load = await checkLoad(ready, programs, signal);
  const hasShells = request.debug || request.keep || request.practice;
  const busybox = hasShells ? await findBusybox(fetchOptions) : undefined;
  return { programs, ansiblePackages, chartImages, snaps, load, data, busybox, downloads, origin, ...hostSetup };
}

/** A shell is of use without it, so its lack stops no drill. */
async function findBusybox(options: ResolveOptions): Promise<string | undefined> {
  try {
    const [busybox] = await resolvePrograms(["busybox"], options);
    return busybox?.path;
  } catch (error) {
    if (options.signal?.aborted) throw error;

    options.progress(`The shells may lack vi and less: ${messageOf(error)}`);
    return undefined;
  }
}

async function checkCharts({ charts = [] }: MessageOf<"ready">, options: ResolveOptions): Promise<readonly string[]> {
  if (charts.length === 0) return [];

  const { findChartImages } = await import("./chart-images.ts");
  return findChartImages(charts, options);
}

async function prepareData({ data }: MessageOf<"ready">, options: StartDataOptions): Promise<StartPayload["data"]> {
  if (data?.snapshot === undefined && data?.gigabytes === undefined) return undefined;

  const { prepareStartData } = await import("./start-data.ts");
  return prepareStartData(data, options);
}

async function checkLoad(
  { load }: MessageOf<"ready">,
  programs: readonly ResolvedProgram[],
  signal: AbortSignal,
): Promise<StartPayload["load"]> {
  if (load === null) return null;

  const { inspectLoad } = await import("../../drill/phases/index.ts");
  const k6 = programs.find(({ name }) => name === "k6")?.path ?? "k6";
  return inspectLoad(k6, { ...load, signal });
}
