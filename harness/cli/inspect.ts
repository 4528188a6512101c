/** `inspect`: compares data folders offline, read-only. */
import { resolve } from "node:path";
import { z } from "zod";
import { badInput, exitCodeOf } from "../core/index.ts";
import {
  compareStores,
  inspectStore,
  isDamaged,
  detectStoreKinds,
  scriptOf,
  versionProblem,
  type Comparison,
  type Finding,
  type Loss,
  type StoreReport,
  type WayOut,
} from "../backup/index.ts";
import { openStoreFolder, type OpenedFolder } from "../store/index.ts";
import type { InspectFlags } from "./inspect-backup.ts";
import { printable, writeText, type Terminal } from "./terminal.ts";

/**
 * Compares the folders and prints the result.
 * @returns 0 if the freshest folder is known and all folders are intact, 1 for damage, 4 if inconclusive.
 * @throws DrillError `usage` for a duplicate folder or one without etcd or dqlite data; `environment` if unreadable.
 */
export async function inspect(folders: readonly string[], flags: InspectFlags, terminal: Terminal): Promise<number> {
  const { json, with: versions } = flags;
  const paths = folders.map((folder) => resolve(terminal.cwd, folder));
  const duplicate = folders.find((_, index) => paths.indexOf(paths[index] ?? "") !== index);
  if (duplicate !== undefined) throw badInput(`${duplicate} is given twice.`);
  const stores = folders.map((folder, index) =>
    checkVersion(inspectFolder(paths[index] ?? "", folder), versions?.["etcd"]),
  );
  const comparison = compareStores(stores);
  const freshestStore = stores.find(({ folder }) => folder === comparison.freshest[0]);
  const lines = [
    ...stores.flatMap((store) => [...storeLines(store), ""]),
    ...verdictLines(stores, comparison),
    ...stores.flatMap((store) => waysOutLines(store, freshestStore, terminal.cwd)),
  ];
  const text = json
    ? `${JSON.stringify(toJsonOutput(stores, comparison, terminal.cwd), null, 2)}\n`
    : `${lines.map(printable).join("\n")}\n`;
  await writeText(terminal.stdout, text);
  return inspectionExitCode(stores, comparison);
}

function checkVersion(store: StoreReport, etcdVersion: string | undefined): StoreReport {
  const what = versionProblem(store.backend?.clusterVersion ?? null, etcdVersion);
  return what === null
    ? store
    : { ...store, findings: [...store.findings, { kind: "damage", file: null, atByte: null, what: `it ${what}` }] };
}

function inspectFolder(path: string, shownPath: string): StoreReport {
  using folder = openStoreFolder(path, shownPath);
  const names = folder.files.map(({ name }) => name);
  const [store, secondStore] = detectStoreKinds(names);
  if (store === undefined) {
    throw badInput(`${shownPath} holds no store of dqlite or etcd. ${suggestStoreFolder(folder, names)}`);
  }
  if (secondStore !== undefined) {
    throw badInput(`${shownPath} holds files of dqlite and of etcd: name the folder of one store.`);
  }
  const report = inspectStore(folder, store);
  const changedFile = folder.findChangedFile();
  if (changedFile === undefined) return report;
  const description =
    "changed while it was read: the store is in use, so the result may be inconsistent. Stop it, and inspect it again";
  return {
    ...report,
    waysOut: [],
    findings: [{ kind: "cannot-tell", file: changedFile, atByte: null, what: description }, ...report.findings],
  };
}

/** Returns a hint for a folder without etcd or dqlite data. Looks in subfolders, as go-dqlite makes one per address. */
function suggestStoreFolder({ path }: OpenedFolder, names: readonly string[]): string {
  const dirs = new Set(names.flatMap((name) => [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index))));
  const stores = [...dirs].filter((folder) => {
    const files = names.filter((name) => name.startsWith(`${folder}/`)).map((name) => name.slice(folder.length + 1));
    return detectStoreKinds(files).length === 1;
  });
  if (stores.length > 0) return `Did you mean ${stores.map((folder) => `${path}/${folder}`).join(" or ")}?`;
  return "dqlite: the folder with metadata1 and the segments. etcd: the data folder, which contains member/wal. For a folder of backups, add --max-age.";
}

function inspectionExitCode(stores: readonly StoreReport[], { freshest, contradicts }: Comparison): number {
  if (contradicts || stores.some(isDamaged)) return exitCodeOf("failed");
  const isUnclear = stores.some(({ findings }) => findings.some(({ kind }) => kind === "cannot-tell"));
  return freshest.length === 0 || isUnclear ? exitCodeOf("inconclusive") : exitCodeOf("passed");
}

/** How many findings of one kind are printed per data folder. `--json` lists all findings. */
const MAX_FINDINGS = 10;

const LABELS: Readonly<Record<Finding["kind"], string>> = {
  damage: "DAMAGE",
  "cannot-tell": "cannot tell",
  note: "note",
};

function storeLines(store: StoreReport): readonly string[] {
  const { folder, snapshots, backend } = store;
  return [
    `${folder}: ${store.store}${identityText(store)}`,
    `  last entry  ${store.last === null ? "not known" : `${formatPosition(store.last)}${store.lastIn === null ? "" : ` (${store.lastIn})`}`}`,
    ...(store.beyond === null
      ? []
      : [`  beyond      ${formatPosition(store.beyond)}, behind what is missing or damaged`]),
    `  own term    ${store.currentTerm ?? "not known"}`,
    `  committed   ${store.committedAtLeast === null ? "not known" : `at least up to entry ${store.committedAtLeast}`}`,
    `  snapshots   ${snapshots.length === 0 ? "none" : snapshots.map(({ position }) => formatPosition(position)).join("; ")}`,
    ...(backend === null
      ? []
      : [
          `  database    entry ${backend.appliedIndex ?? "not known"} applied, revision ${backend.revision ?? "not known"}`,
        ]),
    ...(backend?.clusterVersion
      ? [`  written by  etcd ${backend.clusterVersion}; older versions do not start on it`]
      : []),
    ...findingLines(store.findings),
  ];
}

function waysOutLines(store: StoreReport, freshestStore: StoreReport | undefined, cwd: string): readonly string[] {
  const { folder, waysOut } = store;

  return waysOut.flatMap((wayOut, index) => {
    const lines = ["", `Way out ${index + 1} of ${waysOut.length} for ${folder}: ${formatWayOutLoss(wayOut)}.`];
    if (freshestStore?.last && freshestStore.last.index > wayOut.keepsUpTo) {
      lines.push(
        `  Prefer ${freshestStore.folder}, which has no damage and reaches entry ${freshestStore.last.index}.`,
      );
    }
    if (index > 0) lines.push(`  Only if way out ${index} fails. Put its copy back first.`);

    return [
      ...lines,
      ...wayOut.repairs.map(({ explanation }) => `  ${explanation}`),
      "  While the member is stopped, run this. It copies the folder first:",
      ...scriptOf(wayOut, resolve(cwd, folder)).map((line) => `    ${line}`),
      `  ${wayOut.nextStep}`,
    ];
  });
}

function formatWayOutLoss({ keepsUpTo, lostEntries, mayLoseMore }: WayOut): string {
  const kept = `keeps the entries up to ${keepsUpTo}`;
  if (lostEntries > 0n) return `${kept}, and LOSES ${mayLoseMore ? "at least " : ""}${lostEntries} after that`;
  return mayLoseMore ? `${kept}; the damage may hide later ones` : `${kept}, and loses none of this folder's`;
}

function identityText({ store, identity: { clusterId, memberId, address } }: StoreReport): string {
  const formatId = (value: bigint): string => value.toString(store === "etcd" ? 16 : 10);
  return [
    memberId === null ? "" : `, member ${formatId(memberId)}`,
    address === null ? "" : ` at ${address}`,
    clusterId === null ? "" : `, cluster ${formatId(clusterId)}`,
  ].join("");
}

function findingLines(findings: readonly Finding[]): readonly string[] {
  if (findings.length === 0) return ["  nothing is wrong with what can be checked"];
  return (["damage", "cannot-tell", "note"] as const).flatMap((kind) => {
    const group = findings.filter((finding) => finding.kind === kind);
    const omittedCount = group.length - MAX_FINDINGS;
    return [
      ...group.slice(0, MAX_FINDINGS).map((finding) => `  ${LABELS[kind]}: ${formatLocation(finding)}${finding.what}`),
      ...(omittedCount > 0 ? [`  ${LABELS[kind]}: ${omittedCount} more; --json has all`] : []),
    ];
  });
}

function formatLocation({ file, atByte }: Finding): string {
  if (file === null) return "";
  return `${file}${atByte === null ? "" : `, byte ${atByte}`}: `;
}

const DAMAGE_ADVICE =
  "If the other members still have quorum, replace a damaged one: that loses nothing. A backup is the last resort.";

function verdictLines(stores: readonly StoreReport[], comparison: Comparison): readonly string[] {
  const { freshest, furthest, reasons, candidates, sameNames } = comparison;
  const bestStore = stores.find(({ folder }) => folder === freshest[0]);
  const foldersWithLaterEntries = furthest.filter((folder) => !freshest.includes(folder));
  return [
    bestStore === undefined || bestStore.last === null
      ? "Freshest: cannot tell."
      : `Freshest${stores.some(isDamaged) ? " without damage" : ""}: ${freshest.join(" and ")} (${formatPosition(bestStore.last)})${freshest.length > 1 ? ", which hold the same log" : ""}.`,
    ...reasons.map((reason) => `  ${reason}.`),
    ...(bestStore === undefined && furthest.length > 0
      ? [`  The furthest entry that can be read is in ${furthest.join(" and ")}.`]
      : []),
    ...(bestStore !== undefined && foldersWithLaterEntries.length > 0
      ? [`  Entries beyond it are in ${foldersWithLaterEntries.join(" and ")}.`]
      : []),
    ...candidates.flatMap(({ folder, loss, droppedByFreshest }) =>
      bestStore === undefined || freshest.includes(folder)
        ? []
        : describeLosses(folder, bestStore.folder, loss, droppedByFreshest),
    ),
    ...sameNames.map(conflictLine),
    ...(stores.some(isDamaged) ? [DAMAGE_ADVICE] : []),
    ...(stores.length < 2
      ? []
      : [
          "What was committed cannot be known from folders alone; the freshest of a majority of the members has all of it.",
        ]),
  ];
}

function describeLosses(folder: string, bestDir: string, loss: Loss | null, bestLoss: Loss | null): readonly string[] {
  return [
    loss === null
      ? `  Choosing ${folder} instead loses: cannot tell.`
      : `  Choosing ${folder} instead: at most ${formatLostEntries(loss)} would be lost${formatMinimumLoss(loss)} (${loss.reason}).`,
    ...(bestLoss === null || bestLoss.atMost === 0n
      ? []
      : [`  Choosing ${bestDir} drops at most ${formatLostEntries(bestLoss)} that only ${folder} has.`]),
  ];
}

function formatLostEntries({ atMost, fromIndex, toIndex }: Loss): string {
  if (fromIndex === null || toIndex === null) return "0 entries";
  return `${atMost} ${atMost === 1n ? "entry" : "entries"} (${fromIndex === toIndex ? fromIndex : `${fromIndex} to ${toIndex}`})`;
}

function formatMinimumLoss({ atMost, atLeast: minimum, knownCommitted }: Loss): string {
  const minimumText = minimum === 0n || minimum === atMost ? "" : `, at least ${minimum}`;
  return knownCommitted === 0n ? minimumText : `${minimumText}; ${knownCommitted} of them are known to be committed`;
}

function conflictLine({ file, folders, entriesDiffer }: Comparison["sameNames"][number]): string {
  const [firstFolder, secondFolder] = folders;
  const entriesNote = { true: "and other entries", false: "but the same entries, written in other batches" } as const;
  return `  ${file} has the same name in ${firstFolder} and ${secondFolder}, other content${entriesDiffer === null ? "" : `, ${entriesNote[`${entriesDiffer}`]}`}.`;
}

function formatPosition({ term, index }: { readonly term: bigint; readonly index: bigint }): string {
  return `term ${term}, index ${index}`;
}

/** The version of docs/reference/inspect.schema.json. Bump it for every change that affects its consumers. */
const INSPECT_SCHEMA_VERSION = 4;

const text = z.string();
/** Raft terms, indexes and ids are 64-bit, too large for JSON numbers. */
const decimalString = z.string().regex(/^\d+$/);
const byteOffset = z.int().nonnegative();
const position = z.strictObject({ term: decimalString, index: decimalString });
const loss = z.strictObject({
  atMost: decimalString,
  atLeast: decimalString,
  knownCommitted: decimalString,
  fromIndex: decimalString.nullable(),
  toIndex: decimalString.nullable(),
  reason: text,
});

/** The schema of the `--json` output. It is strict, so the tests fail if the output has an undeclared field. */
const INSPECTION_SCHEMA = z.strictObject({
  schemaVersion: z.literal(INSPECT_SCHEMA_VERSION),
  stores: z.array(
    z.strictObject({
      folder: text,
      store: z.enum(["dqlite", "etcd"]),
      state: z.enum(["whole", "unclear", "damaged"]),
      identity: z.strictObject({
        clusterId: decimalString.nullable(),
        memberId: decimalString.nullable(),
        address: text.nullable(),
      }),
      servers: z.array(z.strictObject({ id: decimalString, address: text })),
      currentTerm: decimalString.nullable(),
      last: position.nullable(),
      lastIn: text.nullable(),
      beyond: position.nullable(),
      committedAtLeast: decimalString.nullable(),
      forcedReconfigIndex: decimalString.nullable(),
      snapshots: z.array(z.strictObject({ file: text, position })),
      entries: z.array(z.strictObject({ fromIndex: decimalString, toIndex: decimalString })),
      backend: z
        .strictObject({
          appliedIndex: decimalString.nullable(),
          appliedTerm: decimalString.nullable(),
          revision: decimalString.nullable(),
          storageVersion: text.nullable(),
          clusterVersion: text.nullable(),
        })
        .nullable(),
      findings: z.array(
        z.strictObject({
          kind: z.enum(["damage", "cannot-tell", "note"]),
          file: text.nullable(),
          atByte: byteOffset.nullable(),
          what: text,
        }),
      ),
      waysOut: z.array(
        z.strictObject({
          repairs: z.array(z.strictObject({ name: text, explanation: text })),
          script: text,
          nextStep: text,
          keepsUpTo: decimalString,
          lostEntries: decimalString,
          mayLoseMore: z.boolean(),
        }),
      ),
      unchecked: z.array(z.strictObject({ file: text, fromByte: byteOffset, toByte: byteOffset, what: text })),
    }),
  ),
  comparison: z.strictObject({
    freshest: z.array(text),
    furthest: z.array(text),
    reasons: z.array(text),
    candidates: z.array(z.strictObject({ folder: text, loss: loss.nullable(), droppedByFreshest: loss.nullable() })),
    sameNames: z.array(
      z.strictObject({ file: text, folders: z.tuple([text, text]), entriesDiffer: z.boolean().nullable() }),
    ),
    contradicts: z.boolean(),
  }),
});

/** Returns the JSON Schema that is published as docs/reference/inspect.schema.json. */
export function inspectJsonSchema(): unknown {
  return z.toJSONSchema(INSPECTION_SCHEMA);
}

/** The `--json` output, with 64-bit numbers as strings. */
function toJsonOutput(
  stores: readonly StoreReport[],
  comparison: Comparison,
  cwd: string,
): z.infer<typeof INSPECTION_SCHEMA> {
  const json: unknown = JSON.parse(
    JSON.stringify(
      { schemaVersion: INSPECT_SCHEMA_VERSION, stores: stores.map((store) => storeToJson(store, cwd)), comparison },
      (_, value: unknown) => (typeof value === "bigint" ? String(value) : value),
    ),
  );
  return INSPECTION_SCHEMA.parse(json);
}

function storeToJson(store: StoreReport, cwd: string): object {
  const { log, digests: _digests, ...fields } = store;
  const isUnclear = fields.findings.some(({ kind }) => kind === "cannot-tell");
  return {
    ...fields,
    waysOut: store.waysOut.map((wayOut) => ({
      ...wayOut,
      repairs: wayOut.repairs.map(({ name, explanation }) => ({ name, explanation })),
      script: scriptOf(wayOut, resolve(cwd, store.folder)).join("\n"),
    })),
    state: isDamaged(store) ? "damaged" : isUnclear ? "unclear" : "whole",
    entries: log.map(({ firstIndex, entries }) => ({
      fromIndex: firstIndex,
      toIndex: firstIndex + BigInt(entries.length) - 1n,
    })),
  };
}
