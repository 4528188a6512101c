/** `inspect`: compares data folders offline, read-only. */
import {
  isDamaged,
  type FolderComparison,
  type InspectionFinding,
  type Loss,
  type StoreReport,
} from "../sandbox/data-files/index.ts";
import { inspectFolders, type Inspection } from "../sandbox/data-files/inspect-folders.ts";
import { inspectionToJson } from "../sandbox/data-files/inspection-json.ts";
import { docsPath, exitCodeOf, printable } from "../core/index.ts";
import type { InspectFlags } from "./inspect-backup.ts";
import { writeText, type Terminal } from "../runner/terminal/index.ts";

/**
 * Compares the folders and prints the result.
 * @returns 0 if the freshest folder is known and all folders are intact, 1 for damage, 4 if inconclusive.
 * @throws DrillError `usage` for a duplicate folder or one without etcd or dqlite data; `environment` if unreadable.
 */
export async function inspect(folders: readonly string[], flags: InspectFlags, terminal: Terminal): Promise<number> {
  const inspection = inspectFolders(folders, terminal.cwd, flags.with?.["etcd"]);

  const text = flags.json ? JSON.stringify(inspectionToJson(inspection), null, 2) : formatInspection(inspection);
  await writeText(terminal.stdout, `${text}\n`);
  return exitCodeOf(inspection.outcome);
}

function formatInspection({ stores, comparison }: Inspection): string {
  const lines = [...stores.flatMap((store) => [...storeLines(store), ""]), ...verdictLines(stores, comparison)];
  return lines.map(printable).join("\n");
}

/** How many findings of one kind are printed per data folder. `--json` lists all findings. */
const MAX_FINDINGS = 10;

const LABELS: Readonly<Record<InspectionFinding["kind"], string>> = {
  damage: "DAMAGE",
  "cannot-tell": "cannot tell",
  note: "note",
};

function storeLines(store: StoreReport): readonly string[] {
  const { backend, beyond, committedAtLeast, folder } = store;
  const lines = [`${folder}: ${store.store}${identityText(store)}`, `  last entry  ${formatLastEntry(store)}`];
  if (beyond !== null) lines.push(`  beyond      ${formatPosition(beyond)}, after the missing or damaged entries`);

  const committed = committedAtLeast === null ? "not known" : `at least up to entry ${committedAtLeast}`;
  const snapshots = store.snapshots.map(({ position }) => formatPosition(position));
  lines.push(
    `  own term    ${store.currentTerm ?? "not known"}`,
    `  committed   ${committed}`,
    `  snapshots   ${snapshots.join("; ") || "none"}`,
  );

  if (backend !== null) {
    const { appliedIndex, clusterVersion, revision } = backend;
    lines.push(`  database    entry ${appliedIndex ?? "not known"} applied, revision ${revision ?? "not known"}`);
    if (clusterVersion) lines.push(`  written by  etcd ${clusterVersion}; older versions do not start on it`);
  }

  return [...lines, ...findingLines(store.findings)];
}

function formatLastEntry({ last, lastIn }: StoreReport): string {
  if (last === null) return "not known";
  return lastIn === null ? formatPosition(last) : `${formatPosition(last)} (${lastIn})`;
}

function identityText({ store, identity: { clusterId, memberId, address } }: StoreReport): string {
  const formatId = (value: bigint): string => value.toString(store === "etcd" ? 16 : 10);
  return [
    memberId === null ? "" : `, member ${formatId(memberId)}`,
    address === null ? "" : ` at ${address}`,
    clusterId === null ? "" : `, cluster ${formatId(clusterId)}`,
  ].join("");
}

function findingLines(findings: readonly InspectionFinding[]): readonly string[] {
  if (findings.length === 0) return ["  no damage found in the parts that can be checked"];

  return (["damage", "cannot-tell", "note"] as const).flatMap((kind) => {
    const group = findings.filter((finding) => finding.kind === kind);
    const texts = group.slice(0, MAX_FINDINGS).map((finding) => `${formatLocation(finding)}${finding.what}`);
    if (group.length > MAX_FINDINGS) texts.push(`${group.length - MAX_FINDINGS} more; use --json to see all`);

    return texts.map((text) => `  ${LABELS[kind]}: ${text}`);
  });
}

function formatLocation({ file, atByte }: InspectionFinding): string {
  if (file === null) return "";
  return `${file}${atByte === null ? "" : `, byte ${atByte}`}: `;
}

const DAMAGE_ADVICE =
  "If the other members still have quorum, you can replace a damaged member without losing data. Restore a backup only as a last resort.";
const COMMIT_CAVEAT =
  "Data directories alone don't show exactly which entries were committed. If you compare a majority of the members, the freshest of them has every committed entry.";

function verdictLines(stores: readonly StoreReport[], comparison: FolderComparison): readonly string[] {
  const { freshest, furthest, reasons, sameNames } = comparison;
  const bestStore = stores.find(({ folder }) => folder === freshest[0]);
  const hasDamage = stores.some(isDamaged);
  const lines = [freshestLine(bestStore, freshest, hasDamage), ...reasons.map((reason) => `  ${reason}.`)];

  if (bestStore !== undefined) {
    lines.push(...alternativeLines(bestStore.folder, comparison));
  } else if (furthest.length > 0) {
    lines.push(`  The furthest entry that can be read is in ${furthest.join(" and ")}.`);
  }

  lines.push(...sameNames.map(conflictLine));
  if (hasDamage) lines.push(DAMAGE_ADVICE, `To recover, see ${docsPath("how-to/bring-a-cluster-back.md")}`);
  if (stores.length > 1) lines.push(COMMIT_CAVEAT);
  return lines;
}

function freshestLine(bestStore: StoreReport | undefined, freshest: readonly string[], hasDamage: boolean): string {
  if (bestStore === undefined || bestStore.last === null) return "Freshest: cannot tell.";

  const label = hasDamage ? "Freshest without damage" : "Freshest";
  const tieNote = freshest.length > 1 ? ", which hold the same log" : "";
  return `${label}: ${freshest.join(" and ")} (${formatPosition(bestStore.last)})${tieNote}.`;
}

/** Says what the other folders have and lack, compared with the freshest. */
function alternativeLines(bestFolder: string, { candidates, freshest, furthest }: FolderComparison): readonly string[] {
  const lines: string[] = [];
  const foldersWithLaterEntries = furthest.filter((folder) => !freshest.includes(folder));
  if (foldersWithLaterEntries.length > 0) {
    lines.push(`  Entries beyond it are in ${foldersWithLaterEntries.join(" and ")}.`);
  }

  for (const { folder, loss, droppedByFreshest } of candidates) {
    if (freshest.includes(folder)) continue;

    lines.push(lossLine(folder, loss));
    if (droppedByFreshest !== null && droppedByFreshest.atMost > 0n) {
      lines.push(
        `  Choosing ${bestFolder} drops at most ${formatLostEntries(droppedByFreshest)} that only ${folder} has.`,
      );
    }
  }

  return lines;
}

function lossLine(folder: string, loss: Loss | null): string {
  if (loss === null) return `  Choosing ${folder} instead: the data loss cannot be determined.`;
  return `  Choosing ${folder} instead: at most ${formatLostEntries(loss)} would be lost${formatMinimumLoss(loss)} (${loss.reason}).`;
}

function formatLostEntries({ atMost, fromIndex, toIndex }: Loss): string {
  if (fromIndex === null || toIndex === null) return "0 entries";

  const range = fromIndex === toIndex ? fromIndex : `${fromIndex} to ${toIndex}`;
  return `${atMost} ${atMost === 1n ? "entry" : "entries"} (${range})`;
}

function formatMinimumLoss({ atMost, atLeast: minimum, knownCommitted }: Loss): string {
  const minimumText = minimum === 0n || minimum === atMost ? "" : `, at least ${minimum}`;
  return knownCommitted === 0n ? minimumText : `${minimumText}; ${knownCommitted} of them are known to be committed`;
}

function conflictLine({ file, folders, entriesDiffer }: FolderComparison["sameNames"][number]): string {
  const [firstFolder, secondFolder] = folders;
  const conflict = `  ${file} has the same name in ${firstFolder} and ${secondFolder}, other content`;
  if (entriesDiffer === null) return `${conflict}.`;

  const entriesNote = entriesDiffer ? "and other entries" : "but the same entries, written in other batches";
  return `${conflict}, ${entriesNote}.`;
}

function formatPosition({ term, index }: { readonly term: bigint; readonly index: bigint }): string {
  return `term ${term}, index ${index}`;
}
