/** Who can now read a key or the data, change a file, or issue a certificate that a member trusts; and which keys are gone. */
import { entriesOf, type ReadableSecret } from "../../../ledger/index.ts";
import type { FileChange } from "../file-changes.ts";
import { affects, changesOn, isBelow, stepsOf, stepsThatWrote } from "../file-history.ts";
import type { RecordedRun } from "../recorded-run.ts";
import type { TimedStep } from "../running-steps.ts";
import { onHost, type ComparedMachine, type Difference, type MachineState } from "./difference.ts";

const OTHERS_READ = 0o004;
const OTHERS_WRITE = 0o002;
const OTHERS_ENTER = 0o001;
const ANY_READ_OR_ENTER = 0o555;

const ACCOUNT_FILES = new Set(["/etc/group", "/etc/passwd"]);

export function* accessDifferences(machine: ComparedMachine, run: RecordedRun): Generator<Difference> {
  yield* newReaders(machine, run);
  yield* newlyWritableFiles(machine, run);
  yield* addedCas(machine, run);
  yield* goneKeys(machine, run);
}

/** Not necessarily a side effect: the key may have a new path, or be kept off the machine on purpose. */
function* goneKeys({ before, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  const oldPaths = new Set(Object.keys(before?.keyModes ?? {}));
  const paths = new Set(Object.keys(now.keyModes));
  // A kubelet gives each new key a new name.
  const renewedFolders = new Set([...paths.difference(oldPaths)].map(folderOf));

  for (const path of oldPaths.difference(paths)) {
    const removal = changesOn(run, node).findLast((change) => affects(change, path));
    if (removal === undefined || renewedFolders.has(folderOf(path))) continue;

    const text = onHost(run, node, `the private key ${path} is gone`);
    yield { kind: "key-gone", name: path, node, path, text, isHarmful: false, steps: removal.steps };
  }
}

function* newReaders({ models, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  const oldSecrets = models.flatMap((state) => readableSecretsOf(state, models));

  for (const secret of readableSecretsOf(now, models)) {
    const { holds, isPublic, path } = secret;
    const precedents = oldSecrets.filter((old) => isPrecedent(old, secret));
    const newUsers = secret.users.filter((user) => !precedents.some(({ users }) => users.includes(user)));
    if (precedents.some((old) => old.isPublic) || (!isPublic && newUsers.length === 0)) continue;

    // The member's user has all data and a key anyway.
    const strangers = newUsers.filter((user) => ![now, ...models].some((state) => state.user === user));
    const readers = isPublic ? "every user" : (strangers.length > 0 ? strangers : newUsers).join(" and ");

    yield {
      kind: holds === "key" ? "key-readable" : "data-readable",
      name: holds === "database" ? "database-mode" : path,
      node,
      path: path || undefined,
      text: onHost(run, node, `${readers} can now read ${describeSecret(secret)}`),
      isHarmful: isPublic || strangers.length > 0,
      steps: stepsThatOpened(secret, changesOn(run, node)),
    };
  }
}

/** These are only notes, since the user's workstation may have no other user. */
export function* secretsOnWorkstation(run: RecordedRun): Generator<Difference> {
  const node = "workstation";
  const secrets = entriesOf(run.ledger, "workstation-state").flatMap(({ readableSecrets }) => readableSecrets);

  for (const secret of secrets.filter(({ isPublic }) => isPublic)) {
    const { holds, path } = secret;
    const steps = stepsThatOpened(secret, changesOn(run, node));
    if (steps.length === 0) continue;

    const text = `every user of the workstation can now read ${describeSecret(secret)}`;
    yield {
      kind: holds === "key" ? "key-readable" : "data-readable",
      name: path,
      node,
      path,
      text,
      isHarmful: false,
      steps,
    };
  }
}

function describeSecret({ holds, path }: ReadableSecret): string {
  return { key: `the private key ${path}`, database: "the database", copy: `the data in ${path}` }[holds];
}

/** On a machine with no user but root, nobody could try. The modes still show what is open to all. */
function readableSecretsOf(state: MachineState, models: readonly MachineState[]): readonly ReadableSecret[] {
  if (state.readableSecrets !== undefined) return state.readableSecrets;

  const toAll = { isPublic: true, users: [] };
  // A key at a new path may lie in a closed folder.
  const keys = Object.entries(state.keyModes)
    .filter(([path]) => models.some(({ keyModes }) => path in keyModes))
    .filter(([, mode]) => (parseInt(mode, 8) & OTHERS_READ) !== 0)
    .map(([path]): ReadableSecret => ({ ...toAll, holds: "key", path }));
  return state.isDatabasePublic ? [...keys, { ...toAll, holds: "database", path: "" }] : keys;
}

/** Whether the readers of `old` learn nothing new from `secret`. An open backup does not excuse an open database. */
function isPrecedent(old: ReadableSecret, secret: ReadableSecret): boolean {
  if (secret.holds === "key") return old.path === secret.path;
  return old.holds === "database" || old.holds === secret.holds;
}

function stepsThatOpened(secret: ReadableSecret, changes: readonly FileChange[]): readonly TimedStep[] {
  const openings = changes.filter((change) => isBelow(secret.path, change.path) && opens(change, secret));
  const accountChanges = secret.isPublic ? [] : changes.filter(({ path }) => ACCOUNT_FILES.has(path));
  return stepsOf([...openings, ...accountChanges]);
}

/** Whether a change of the file, or of a folder above it, lets more users in. */
function opens({ after, before, change }: FileChange, { isPublic }: ReadableSecret): boolean {
  if (after === undefined) return false;

  const publicBit = after.type === "file" ? OTHERS_READ : OTHERS_ENTER;
  const openBits = after.mode & (isPublic ? publicBit : ANY_READ_OR_ENTER);
  if (openBits === 0) return false;
  if (before === undefined || change !== "access") return after.type !== "folder" || change === "moved";

  const hasNewOwner = before.owner !== after.owner || before.group !== after.group;
  return (openBits & ~before.mode) !== 0 || (hasNewOwner && !isPublic);
}

function* newlyWritableFiles({ models, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  for (const path of now.writableFiles ?? []) {
    if (models.some((state) => state.writableFiles?.includes(path))) continue;

    const openings = changesOn(run, node).filter(
      (change) => change.path === path && ((change.before?.mode ?? 0) & OTHERS_WRITE) === 0,
    );
    const text = onHost(run, node, `every user can now change ${path}`);
    yield { kind: "file-writable", name: path, node, path, text, isHarmful: true, steps: stepsOf(openings.slice(-1)) };
  }
}

function* addedCas({ models, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  for (const [path, count] of Object.entries(now.caCounts ?? {})) {
    const oldCount = models.find((state) => state.caCounts?.[path])?.caCounts?.[path] ?? count;
    if (count <= oldCount) continue;

    const text = onHost(run, node, `the CA bundle ${path} contains more certificates than before the fault`);
    const steps = stepsThatWrote(run, { node, path });
    yield { kind: "ca-added", name: path, node, path, text, isHarmful: true, steps };
  }
}

function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/"));
}
