/** Writes a site from running machines, or brings it up to date. What the user has added to it stays. */
import { isIP } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { Document } from "yaml";
import { badInput, formatBytes, listOf, parseInput, schemaComment, unique } from "../../../core/index.ts";
import { isMountPoint, isOnDefaultPath, SITE_SCHEMA, type SiteYaml } from "../schema.ts";
import { SiteFolder } from "../site-folder.ts";
import { parseAnswer, type Answer } from "./answer.ts";
import { askHost, captureScript, checkDestination, type AskOptions } from "./ask-host.ts";
import { canLookUp, keyOfLookup, type Lookup, type SurveyedHost } from "./lookup.ts";
import { refuseUnexpectedFiles } from "./expected-files.ts";
import { hostOf, identifyHosts, type CapturedHost, type IdentityReply } from "./identity.ts";
import { controlPlaneOf, EMPTY_KUBEADM_CONFIGURATION, updateKubeadmConfiguration } from "./kubeadm.ts";
import { readRecord, writeRecord, type CaptureRecord } from "./record.ts";
import { redactAnswer, redactedLinesIn } from "./redact-file.ts";
import { setValue } from "./set-value.ts";
import { SiteUpdate, type SiteFileChange } from "./site-update.ts";
import { keepAnswers, withheldNamesIn } from "./withheld.ts";

export const SITE_FILE = "site.yaml";
const KUBEADM_FILE = "kubeadm.yaml";

interface CaptureOptions extends AskOptions {
  /** The site's folder, relative to `cwd`. */
  readonly folder: string;
  readonly cwd: string;
  /** What to look for on each host, besides its configuration. */
  readonly lookups?: readonly Lookup[] | undefined;
  /** Called before each host is contacted. */
  readonly onHost?: (destination: string) => void;
}

interface Redaction {
  /** Relative to the site's folder. */
  readonly path: string;
  readonly line: number;
}

export interface Capture {
  /** The platform that can run the site. */
  readonly platform: "etcd" | "kind";
  readonly changes: readonly SiteFileChange[];
  /** The variables, flags and keys whose values stayed on the hosts. */
  readonly withheld: readonly string[];
  /** The lines of the site in which a value was replaced or left empty. */
  readonly redactions: readonly Redaction[];
  /** Every host of the site, with its answers to the lookups. */
  readonly hosts: readonly SurveyedHost[];
  /** What could not be captured, and where the hosts differ in something that a site has once. */
  readonly notes: readonly string[];
}

/**
 * @param destinations each is `HOST` or `USER@HOST`.
 * @throws DrillError `usage` if a host does not answer as it should. Nothing is written then.
 */
export async function captureSite(destinations: readonly string[], options: CaptureOptions): Promise<Capture> {
  for (const destination of destinations) checkDestination(destination);

  const folder = new SiteFolder(options.folder, options.cwd);
  const update = new SiteUpdate(folder);
  const site = update.readYaml(SITE_FILE, {});
  if (site.has("install")) {
    const reason = `${folder.nameOf(SITE_FILE)} has \`install\`, so every drill gets its settings from your installer`;
    throw badInput(`This site needs no capture: ${reason}. To capture into another directory, pass --site.`);
  }

  const before = site.has("hosts") ? parseInput(folder.nameOf(SITE_FILE), SITE_SCHEMA, site.toJS()) : undefined;
  const listed = before?.hosts ?? {};
  const record = readRecord(update);
  const script = captureScript(options.lookups, namesOfSite(destinations, before));

  // One at a time, since ssh may ask about a host key or for a password.
  const replies: IdentityReply[] = [];
  for (const destination of destinations) {
    options.onHost?.(destination);
    const output = await askHost(destination, script, options);
    const answer = redactAnswer(parseAnswer(destination, output));

    refuseUnexpectedFiles(destination, answer);
    replies.push({ destination, answer });
  }

  const platform = platformOf(replies);
  const hosts = identifyHosts(replies, listed, record);
  const notes = [
    ...notesOnPrograms(hosts),
    ...updateVersions(site, hosts),
    ...updateKubeadm(update, site, hosts),
    ...recordDatabaseSize(site, hosts),
  ];

  for (const host of hosts) updateHost(site, host, listed, record);
  if (update.read(SITE_FILE) === undefined) site.commentBefore = schemaComment("site", folder.path);
  update.setYaml(SITE_FILE, site);

  const captured = Object.fromEntries(hosts.map((host) => [host.name, updateFiles(update, host, record)]));
  writeRecord(update, { ...record, ...captured });

  const withheld = unique(hosts.flatMap(withheldNamesOf)).toSorted();
  const redactions = redactionsIn(update, captured, withheld);
  return {
    platform,
    changes: update.apply(),
    withheld,
    redactions,
    hosts: surveyOf(hosts, listed),
    notes,
  };
}

/** The names of the users and hosts, and the hosts' addresses. */
function namesOfSite(destinations: readonly string[], site: SiteYaml | undefined): readonly string[] {
  const hosts = Object.entries(site?.hosts ?? {});

  return [
    ...destinations.flatMap((destination) => destination.split("@")),
    ...hosts.flatMap(([name, { address, aliases = [] }]) => [name, address ?? name, ...aliases]),
    ...Object.keys(site?.users ?? {}),
  ];
}

function surveyOf(hosts: readonly CapturedHost[], listed: SiteYaml["hosts"]): readonly SurveyedHost[] {
  const names = unique([...Object.keys(listed), ...hosts.map(({ name }) => name)]);

  return names.map((name) => {
    const host = hosts.find((captured) => captured.name === name);
    const { address, aliases = [], role, spare } = listed[name] ?? {};
    const spellings = host === undefined ? [address] : [host.address, hostOf(host.destination), ...host.aliases];
    const isWorker = (host?.answer.role ?? role) === "worker";

    return {
      name,
      spellings: [name, ...aliases, ...spellings].filter((word) => word !== undefined),
      isWorker,
      isMember: !isWorker && spare !== true,
      // A hostile host may answer for a name that was too unsafe to send.
      resultOf: (lookup) => (canLookUp(lookup) ? host?.answer.found[keyOfLookup(lookup)] : undefined) ?? "unknown",
    };
  });
}

function hostFilesOf(captured: CaptureRecord): readonly string[] {
  return Object.entries(captured).flatMap(([name, { files }]) => files.map((path) => `hosts/${name}${path}`));
}

function* notesOnPrograms(hosts: readonly CapturedHost[]): Generator<string> {
  for (const { answer, name } of hosts) {
    if (answer.wrapper !== undefined) {
      yield (
        `${name} starts etcd through the wrapper script ${answer.wrapper}, which was not captured. ` +
        "If the script sets flags or variables, add them to the site in a drop-in."
      );
    }
    const { etcdctl = [] } = answer.programs;
    if (etcdctl.length > 0 && !etcdctl.some(isOnDefaultPath)) {
      yield `${name} has ${etcdctl[0]} outside the default PATH. If your shells find it, set variables.PATH in ${SITE_FILE}.`;
    }
    if (answer.hasEtcdctl && answer.versions.etcdctl === undefined) {
      yield `The etcdctl of ${name} reported no version when run as nobody. Set versions.etcdctl in ${SITE_FILE}.`;
    }
  }
}

/** Of a manifest, only the flags reach the site, so its withheld keys are of no interest. */
function withheldNamesOf({ answer }: CapturedHost): readonly string[] {
  const names = answer.files.flatMap(({ content }) => withheldNamesIn(content));
  return answer.role === "etcd" ? names : names.filter((name) => name.startsWith("--"));
}

function redactionsIn(update: SiteUpdate, captured: CaptureRecord, withheld: readonly string[]): readonly Redaction[] {
  return [...hostFilesOf(captured), KUBEADM_FILE].flatMap((path) => {
    const lines = redactedLinesIn(update.readUpdated(path) ?? "", withheld);
    return lines.map((line) => ({ path, line }));
  });
}

function platformOf(replies: readonly IdentityReply[]): Capture["platform"] {
  const member = replies.find(({ answer }) => answer.role === "etcd");
  const node = replies.find(({ answer }) => answer.role !== "etcd");
  if (member === undefined || node === undefined) return member === undefined ? "kind" : "etcd";

  throw badInput(
    `systemd runs etcd on ${member.destination}, but not on ${node.destination}, a node of Kubernetes. ` +
      "A site cannot mix standalone etcd hosts and Kubernetes nodes. Capture only the etcd hosts.",
  );
}

function updateHost(
  site: Document,
  { address, aliases, answer, name }: CapturedHost,
  listed: SiteYaml["hosts"],
  record: CaptureRecord,
): void {
  const path = ["hosts", name];
  if (!site.hasIn(path)) setValue(site, path, {});

  if (address !== undefined) setValue(site, [...path, "address"], address);
  if (aliases.length > 0) setValue(site, [...path, "aliases"], [...(listed[name]?.aliases ?? []), ...aliases]);
  if (answer.role === "worker") setValue(site, [...path, "role"], "worker");
  if (answer.role !== "etcd") return;

  // A mount point that the user has added, such as that of the backups, stays.
  const ownMounts = listed[name]?.mounts?.filter((mount) => !record[name]?.mounts?.includes(mount)) ?? [];
  const mounts = unique([...ownMounts, ...answer.mounts.filter(isMountPoint)]).toSorted();
  setValue(site, [...path, "mounts"], mounts.length > 0 ? mounts : undefined);

  for (const [program, paths] of Object.entries(answer.programs)) {
    const [firstPath = "absent"] = paths;
    setValue(site, [...path, "programs", program], paths.length > 1 ? paths : firstPath);
  }
}

/** Of several versions, the oldest counts: a cluster speaks the protocol of its oldest member. */
function* updateVersions(site: Document, hosts: readonly CapturedHost[]): Generator<string> {
  const versionsOfHosts = hosts.map(({ answer }) => ({
    ...answer.versions,
    kubernetes: answer.role === "control-plane" ? controlPlaneOf(answer).version : undefined,
  }));

  for (const program of ["etcd", "kubernetes", "etcdctl"] as const) {
    const versions = unique(versionsOfHosts.flatMap((ofHost) => ofHost[program] ?? []));
    const [oldest] = versions.sort(new Intl.Collator("en", { numeric: true }).compare);

    if (oldest !== undefined) setValue(site, ["versions", program], oldest);
    if (versions.length > 1) {
      yield `The hosts have ${program} ${listOf(versions)}. Drills will use the oldest version, ${oldest}.`;
    }
  }
}

/**
 * Records the largest member's size, unless the site has one. A database grows and shrinks by itself, and rewriting its
 * size would fail a `git diff` that checks for drift, so a new size is only a note.
 */
function* recordDatabaseSize(site: Document, hosts: readonly CapturedHost[]): Generator<string> {
  const sizes = hosts.flatMap(({ answer }) => answer.databaseBytes ?? []);
  if (sizes.length === 0) return;

  const largestBytes = Math.max(...sizes);
  const roundedBytes = roundDownToPowerOfTwo(largestBytes);
  if (!site.has("databaseBytes")) {
    setValue(site, ["databaseBytes"], String(roundedBytes));
    return;
  }

  const recordedBytes = Number(site.get("databaseBytes"));
  if (roundDownToPowerOfTwo(recordedBytes) === roundedBytes) return;

  yield (
    `etcd's database file now has ${formatBytes(largestBytes)}, but the site records ${formatBytes(recordedBytes)}. ` +
    `To update it, set \`databaseBytes: ${roundedBytes}\` in ${SITE_FILE}.`
  );
}

function roundDownToPowerOfTwo(value: number): number {
  return 2 ** Math.floor(Math.log2(value));
}

function* updateKubeadm(update: SiteUpdate, site: Document, hosts: readonly CapturedHost[]): Generator<string> {
  const [first, ...others] = hosts
    .filter(({ answer }) => answer.role === "control-plane")
    .map(({ answer, name }) => ({ name, ...controlPlaneOf(answer) }))
    .toSorted((a, b) => a.name.localeCompare(b.name, "en"));
  if (first === undefined) return;

  // kubeadm reads YAML 1.1, where a value such as `500` or `off` needs quotes to be a string.
  const configuration = update.readYaml(KUBEADM_FILE, EMPTY_KUBEADM_CONFIGURATION, { compat: "yaml-1.1" });
  updateKubeadmConfiguration(configuration, first);
  update.setYaml(KUBEADM_FILE, configuration);

  // Another file may be the one that sets up production.
  const used = site.get("kubeadm") ?? KUBEADM_FILE;
  setValue(site, ["kubeadm"], used);
  if (used !== KUBEADM_FILE) yield `The site uses another file for kubeadm. Compare it with ${KUBEADM_FILE}.`;

  const dropped = unique([first, ...others].flatMap((controlPlane) => controlPlane.dropped));
  if (dropped.length > 0) {
    yield ["These kubeadm settings were dropped. Drills use kind's own instead:", ...dropped].join("\n  ");
  }

  for (const { dataDir, extras, name } of others) {
    if (dataDir === first.dataDir && isDeepStrictEqual(extras, first.extras)) continue;
    yield `The static pods of ${name} differ from those of ${first.name}. Drills will use those of ${first.name}.`;
  }
}

/** The manifests of a control plane are no files of the site: on kind, kubeadm writes them. */
function ownFilesOf({ answer }: CapturedHost): Answer["files"] {
  return answer.role === "etcd" ? answer.files : [];
}

/** Replaces the files below the host's folder that came from the host. @returns the host's new record. */
function updateFiles(update: SiteUpdate, host: CapturedHost, record: CaptureRecord): CaptureRecord[string] {
  const { address, answer, destination, name } = host;
  const inSite = (path: string): string => `hosts/${name}${path}`;

  // The site may have a file of /usr/lib by its other path.
  const files = ownFilesOf(host).map(({ content, path }) => {
    const otherPath = path.replace(/^\/usr\/lib\//, "/lib/");
    return { content, path: update.read(inSite(otherPath)) === undefined ? path : otherPath };
  });
  const paths = unique(files.map(({ path }) => path)).toSorted();

  const lostPaths = (record[name]?.files ?? []).filter((path) => !paths.includes(path));
  for (const path of lostPaths) update.set(inSite(path), undefined);
  for (const { content, path } of files) update.set(inSite(path), keepAnswers(content, update.read(inSite(path))));

  const target = hostOf(destination);
  const isOtherAddress = isIP(target) !== 0 && target !== address;
  const mounts = answer.mounts.length > 0 ? answer.mounts : undefined;
  return { reachedAt: isOtherAddress ? target : record[name]?.reachedAt, files: paths, mounts };
}
