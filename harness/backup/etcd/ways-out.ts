/** Finds the ways out of a damaged etcd folder. */
import { Inspector, type FolderView } from "../folder-view.ts";
import { max, type StoreReport } from "../report.ts";
import { removeCommands, type EtcdRepair, type Repair, type WayOut } from "../way-out.ts";
import { ignoresSnapFiles } from "./backend.ts";
import { numberedFiles, type ReplayedWal } from "./wal.ts";

/** What was read from a data folder. */
export interface EtcdFolder {
  readonly view: FolderView;
  readonly report: StoreReport;
  readonly wal: ReplayedWal;
  /** `member/`, or empty if the folder is that one. */
  readonly memberPrefix: string;
  /** True if etcd can read all of the WAL, but for a torn last write. */
  readonly isWalWhole: boolean;
  readonly isDbWhole: boolean;
  /** Reads the folder again, as if these files were gone. */
  readonly without: (files: readonly string[]) => EtcdFolder;
}

type Proposal = Omit<Repair, "name"> & Pick<WayOut, "keepsUpTo" | "nextStep">;

/** Among those that lose the same, the earlier changes less. */
const REPAIRS: Readonly<Record<EtcdRepair, (folder: EtcdFolder) => Proposal | undefined>> = {
  "start-unchanged": startUnchanged,
  "remove-old-wal": removeOldWal,
  "replay-log": replayLog,
  "rebuild-database": rebuildDatabase,
  "restore-database": restoreDatabase,
};

const START_MEMBER = "Start the member with its usual settings.";

/** Returns the ways out, the least loss first. */
export function etcdWaysOut(folder: EtcdFolder): readonly WayOut[] {
  const { memberPrefix, report, wal } = folder;
  const snapshotIndexes = filesOf(folder, "snap").map(({ index }) => index);
  const lastKnownIndex = max(wal.lastIndex, report.committedAtLeast ?? 0n, ...snapshotIndexes);

  const lastWalFile = filesOf(folder, "wal").at(-1)?.name ?? `${memberPrefix}wal/`;
  const isEndDamaged = report.findings.some(
    (finding) => finding.file === lastWalFile && finding.kind !== "note" && !wal.ignoredDamage.has(finding),
  );
  const mayLoseMore = isEndDamaged || wal.lastIndex < lastKnownIndex;

  const waysOut: WayOut[] = [];
  for (const name of Object.keys(REPAIRS) as EtcdRepair[]) {
    const proposal = REPAIRS[name](folder);
    if (proposal === undefined) continue;

    const { commands, explanation, keepsUpTo, nextStep } = proposal;
    const lostEntries = lastKnownIndex - keepsUpTo;
    waysOut.push({ repairs: [{ name, explanation, commands }], nextStep, keepsUpTo, lostEntries, mayLoseMore });
  }

  return waysOut.sort((a, b) => Number(a.lostEntries - b.lostEntries));
}

function startUnchanged(folder: EtcdFolder): Proposal | undefined {
  if (!startsWithWholeLog(folder)) return undefined;

  return {
    explanation: "etcd ignores the damaged bytes. Check the disk.",
    commands: [],
    nextStep: START_MEMBER,
    keepsUpTo: folder.wal.lastIndex,
  };
}

function removeOldWal(folder: EtcdFolder): Proposal | undefined {
  if (folder.isWalWhole) return undefined;

  const files = walFilesBefore(folder, folder.report.snapshots.at(-1)?.position.index ?? 0n);
  return proposeRemoval(folder, files, "The damage is in old WAL files, whose entries the database already holds.");
}

function replayLog(folder: EtcdFolder): Proposal | undefined {
  const { backend, snapshots } = folder.report;
  const appliedIndex = backend?.appliedIndex ?? null;
  if (appliedIndex === null || !loadsSnapFiles(folder)) return undefined;

  // Another term shows that the database is from another history, such as another cluster's backup.
  const loggedTerm = folder.wal.entries.find(({ index }) => index === appliedIndex)?.term;
  if (loggedTerm !== (backend?.appliedTerm ?? loggedTerm)) return undefined;

  const newerSnapshots = filesOf(folder, "snap").filter(({ index }) => index > appliedIndex);
  if (newerSnapshots.length === 0) return undefined;

  const files = newerSnapshots.map(({ name }) => name);
  if (!folder.isWalWhole) {
    const remainingSnapshot = snapshots.findLast(({ position }) => position.index <= appliedIndex);
    files.push(...walFilesBefore(folder, remainingSnapshot?.position.index ?? 0n));
  }

  const explanation = "Without the .snap files that are newer than the database, etcd replays the rest from the WAL.";
  return proposeRemoval(folder, files, explanation);
}

function rebuildDatabase(folder: EtcdFolder): Proposal | undefined {
  const { isWalWhole, memberPrefix, report, view, wal } = folder;
  const hasAllEntries = wal.lastIndex > 0n && BigInt(wal.entries.length) === wal.lastIndex;
  // Only etcdutl writes a snapshot in term 1. The restored data is then in the database and not in the WAL.
  const isRestored = wal.snapshots.some(({ index, term }) => term === 1n && index > 0n);
  // A member that has forgotten committed entries must not vote again.
  const lacksCommittedEntries = (report.committedAtLeast ?? 0n) > wal.lastIndex;
  if (!isWalWhole || !hasAllEntries || isRestored || lacksCommittedEntries || !loadsSnapFiles(folder)) return undefined;

  const files = view.files.map(({ name }) => name).filter((name) => name.startsWith(`${memberPrefix}snap/`));
  return {
    explanation: "The WAL is whole from entry 1, so etcd 3.5 and 3.6 can rebuild the database from it.",
    commands: removeCommands(files),
    nextStep: START_MEMBER,
    keepsUpTo: wal.lastIndex,
  };
}

function restoreDatabase({ isDbWhole, memberPrefix, report: { backend } }: EtcdFolder): Proposal | undefined {
  if (!isDbWhole || backend === null || backend.appliedIndex === null || backend.revision === null) return undefined;

  const restore = [
    `etcdutl snapshot restore ${memberPrefix}snap/db --skip-hash-check --data-dir "$PWD.restored"`,
    '--name "${MEMBER_NAME:?}" --initial-advertise-peer-urls "${PEER_URL:?}"',
    '--initial-cluster "$MEMBER_NAME=$PEER_URL" --initial-cluster-token "$copy"',
    // Clients may have seen later revisions, and would miss changes if those were used again.
    "--bump-revision 1000000000 --mark-compacted",
  ];
  return {
    explanation:
      "This makes a new cluster of one member from the database. Stop all members, and set MEMBER_NAME and PEER_URL to this member's.",
    commands: [restore.join(" "), `chown -R --reference=${memberPrefix}snap/db "$PWD.restored"`],
    nextStep:
      "Start the member with $PWD.restored as its data folder, without --wal-dir. Add the others as new members.",
    keepsUpTo: backend.appliedIndex,
  };
}

/** Proposes to remove the files, if no damage remains without them. */
function proposeRemoval(folder: EtcdFolder, files: readonly string[], explanation: string): Proposal | undefined {
  if (files.length === 0 || !folder.isDbWhole) return undefined;

  const repaired = folder.without(files);
  if (!startsWithWholeLog(repaired)) return undefined;

  return { explanation, commands: removeCommands(files), nextStep: START_MEMBER, keepsUpTo: repaired.wal.lastIndex };
}

function startsWithWholeLog(folder: EtcdFolder): boolean {
  const { report, wal } = folder;
  const isHarmed = report.findings.some((finding) => finding.kind === "damage" && !wal.ignoredDamage.has(finding));

  // etcd looks for the WAL file of the snapshot's own entry (wal/util.go, searchIndex).
  const snapshotIndex = report.snapshots.at(-1)?.position.index ?? 0n;
  const reachesSnapshot = filesOf(folder, "wal").some(({ index }) => index <= snapshotIndex);

  return !isHarmed && reachesSnapshot && report.last?.index === wal.lastIndex;
}

function loadsSnapFiles(folder: EtcdFolder): boolean {
  const version = folder.report.backend?.clusterVersion ?? versionInSnapFile(folder);
  return !ignoresSnapFiles(version);
}

/** A .snap file holds etcd's v2 store as JSON, with the cluster's version under `/0/version`. */
function versionInSnapFile({ report, view }: EtcdFolder): string | undefined {
  const inspector = new Inspector(view);
  const file = inspector.file(report.snapshots.at(-1)?.file ?? "");
  const text = file && inspector.read(file, String);
  return /"Path":"\/0\/version"[^}]*?"Value":"(\d+\.\d+)/.exec(text ?? "")?.[1];
}

/** Returns the WAL files that end before this entry. */
function walFilesBefore(folder: EtcdFolder, entryIndex: bigint): readonly string[] {
  const files = filesOf(folder, "wal").filter(({ index }) => index <= entryIndex);
  return files.slice(0, -1).map(({ name }) => name);
}

function filesOf({ memberPrefix, view }: EtcdFolder, kind: "snap" | "wal"): { name: string; index: bigint }[] {
  const files = numberedFiles(new Inspector(view), `${memberPrefix}${kind}/`, kind);
  return files.map(({ file, index }) => ({ name: file.name, index }));
}
