/** The process in which an application's functions run, so that they cannot hold up or end the recorder. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../core/index.ts";
import type {
  Application,
  ApplicationContext,
  ApplicationReply,
  DeclaredDrill,
  FromApplication,
  ToApplication,
} from "../../drill/phases/index.ts";
import { importUserModule } from "../load/user-module.ts";
import { countDuplicates, Ids, parseIds, type IdCounts } from "./ids.ts";

/** observe/application/process.ts reads it. */
const REPLY_DESCRIPTOR = 3;

const [drillFile = "", caseName, workDir = ""] = process.argv.slice(2);
const earlierIdsFile = join(workDir, "earlier-ids");
const baselineFile = join(workDir, "ids-before-fault");

// An earlier process may have left the files.
const earlierIds = loadIds(earlierIdsFile);
let ids = earlierIds && new Ids(earlierIds.keys());
let baseline: IdCounts = loadIds(baselineFile) ?? new Map();

const context: ApplicationContext = {
  service: (name, port) => {
    if (!name.includes(".")) {
      throw new Error(
        `service("${name}"): expected NAME.NAMESPACE, such as db.orders. To reach a machine, use its name as the host`,
      );
    }
    return { host: `${name}.svc.cluster.local`, port };
  },
};

function send(message: FromApplication): void {
  writeFileSync(REPLY_DESCRIPTOR, `${JSON.stringify(message)}\n`);
}

async function loadApplication(): Promise<Application> {
  const { default: exported } = await importUserModule(drillFile);
  const cases = [exported].flat() as (DeclaredDrill | undefined)[];

  const application = cases.find((drill) => (drill?.case ?? "") === caseName)?.application;
  if (application === undefined) throw new Error("its drill has no application");
  return application;
}

async function answer(application: Application, request: ToApplication): Promise<ApplicationReply> {
  if (request.kind === "read") return read(application, request.baselineWrites);

  if (ids === undefined) throw new Error("nothing was read before the first write");
  await application.write(ids.idOf(request.number), context);
  return {};
}

async function read(application: Application, baselineWrites?: readonly number[]): Promise<ApplicationReply> {
  const stored = parseIds(await application.readAll(context));

  if (ids === undefined) {
    saveIds(earlierIdsFile, stored);
    ids = new Ids(stored.keys());
  }
  if (baselineWrites !== undefined) {
    baseline = ids.withoutOpenWrites(stored, baselineWrites);
    saveIds(baselineFile, baseline);
  }

  const duplicateCount = countDuplicates(stored, baseline);
  return { found: { ...ids.find(stored), ...(duplicateCount > 0 && { duplicateCount }) } };
}

function saveIds(file: string, counts: IdCounts): void {
  // The process may be killed at any moment.
  writeFileSync(`${file}.new`, JSON.stringify([...counts]), { mode: 0o600 });
  renameSync(`${file}.new`, file);
}

function loadIds(file: string): IdCounts | undefined {
  return existsSync(file) ? new Map(JSON.parse(readFileSync(file, "utf8")) as [string, number][]) : undefined;
}

/** `fetch` says only "fetch failed" without its cause, and a failed connection to several addresses has no message. */
function describe(error: unknown): string {
  if (!(error instanceof Error)) return messageOf(error);

  const inner: unknown = error instanceof AggregateError ? error.errors[0] : error.cause;
  return [error.message, inner === undefined ? "" : messageOf(inner)].filter(Boolean).join(": ") || error.name;
}

function serve(application: Application): void {
  let unfinishedLine = "";

  process.stdin.setEncoding("utf8").on("data", (chunk: string) => {
    const lines = (unfinishedLine + chunk).split("\n");
    unfinishedLine = lines.pop() ?? "";

    for (const request of lines.map((line) => JSON.parse(line) as ToApplication)) {
      void answer(application, request)
        .catch((error: unknown) => ({ error: describe(error) }))
        .then((reply) => send({ ...reply, key: request.key }));
    }
  });
  process.stdin.on("end", () => process.exit());
}

// Node's own report starts with the source line, and ends with its version.
process.on("uncaughtException", (error) => {
  writeFileSync(process.stderr.fd, describe(error));
  process.exit(1);
});

try {
  serve(await loadApplication());
  send({ key: 0 });
} catch (error) {
  send({ key: 0, error: describe(error) });
}
