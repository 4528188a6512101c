/** Adds the users and certificates that a runbook needs to the site. Only what a real host has confirmed is added. */
import { join } from "node:path";
import { listOf, unique } from "../../../core/index.ts";
import type { ClientCertificate, ProductionDependency, ProductionNeeds } from "../../../runbook/index.ts";
import { hasFeature, type Platform } from "../../../sandbox/cluster/index.ts";
import {
  addToSite,
  hostsWith,
  type Capture,
  type SiteAdditions,
  type SurveyedHost,
} from "../../../sandbox/site/index.ts";
import { nameHosts, paragraphOf } from "./paragraphs.ts";

interface CapturedSite {
  readonly hosts: readonly SurveyedHost[];
  readonly platform: Platform;
  /** The site's folder, relative to `cwd`. */
  readonly folder: string;
  readonly cwd: string;
}

interface Completion {
  readonly changes: Capture["changes"];
  /** What was added. */
  readonly paragraphs: readonly string[];
}

type Certificates = SiteAdditions["certificates"];

/** Debian's base-passwd, and the account of sshd. Every test machine has them. */
const SYSTEM_USERS = new Set(["sshd", "nobody", "daemon", "bin", "sys", "backup", "www-data", "mail"]);

/** Writes the entries that the hosts' answers determine. */
export function completeSite(needs: ProductionNeeds, site: CapturedSite): Completion {
  const { cwd, folder, hosts, platform } = site;

  const users = newUsersOf(needs.dependencies, site);
  // kind does not apply a site's certificates.
  const certificates = hasFeature(platform, "pods") ? [] : newCertificatesOf(needs.certificates, site);
  const changes = addToSite({ users, certificates }, folder, cwd);

  const added = [
    ...users.map((user) => describeUser(user, hosts)),
    ...certificates.map(
      (entry) => `${listOf(pathsOf(entry))}, which each drill generates on ${listOf(entry.on ?? [])}`,
    ),
  ];
  return { changes, paragraphs: paragraphOf(`Added to ${join(folder, "site.yaml")} for the runbook:`, added) };
}

function newUsersOf(
  dependencies: readonly ProductionDependency[],
  { hosts, platform }: CapturedSite,
): SiteAdditions["users"] {
  const known = new Set([...SYSTEM_USERS, ...Object.keys(platform.site?.users ?? {}), ...serviceUsersOf(platform)]);
  const needed = dependencies.filter(({ kind, name }) => kind === "user" && !known.has(name));

  return unique(needed.map(({ name }) => name)).flatMap((name) => {
    const user = { kind: "user", name };
    const owners = hostsWith(user, hosts);
    return owners.length === 0 ? [] : { name, sudo: owners.every((host) => host.resultOf(user) === "sudoer") };
  });
}

function serviceUsersOf({ site }: Platform): readonly string[] {
  const files = site?.hosts.flatMap((host) => Object.entries(host.files)) ?? [];
  const units = files.flatMap(([path, { content }]) => (path.includes("/systemd/") ? [String(content)] : []));
  return units.flatMap((unit) => unit.match(/(?<=^\s*User\s*=\s*)[\w.-]+/gm) ?? []);
}

function describeUser({ name, sudo }: SiteAdditions["users"][number], hosts: readonly SurveyedHost[]): string {
  const description = `the user ${name}, ${sudo ? "with" : "without"} sudo`;
  const lacking = hosts.filter((host) => host.resultOf({ kind: "user", name }) === "absent");
  if (lacking.length === 0) return description;

  return `${description}. Every test machine gets this user, although it was not found on ${nameHosts(lacking)}.`;
}

function newCertificatesOf(used: readonly ClientCertificate[], { hosts, platform }: CapturedSite): Certificates {
  const listed = platform.site?.certificates ?? [];
  const added: Certificates = [];

  const isInSite = (path: string, host: SurveyedHost): boolean => {
    const entries = [...listed, ...added].filter((entry) => pathsOf(entry).includes(path));
    return entries.length === 0
      ? platform.files?.includes(path) === true
      : entries.some(({ on }) => on?.includes(host.name) ?? true);
  };
  const isNew = (path: string, host: SurveyedHost): boolean =>
    host.resultOf({ kind: "file", name: path }) === "present" && !isInSite(path, host);
  const add = (entry: Certificates[number]): void => {
    const owners = hosts.filter((host) => pathsOf(entry).every((path) => isNew(path, host)));
    if (owners.length > 0) added.push({ ...entry, on: owners.map(({ name }) => name) });
  };

  for (const { ca, cert, key } of used) {
    if (ca !== undefined) add({ ca });
    // A site cannot generate one file that holds both.
    if (cert !== undefined && key !== undefined && cert !== key) add({ cert, key, usage: "client" });
  }
  return added;
}

function pathsOf({ ca, cert, key }: Partial<ClientCertificate>): readonly string[] {
  return [ca, cert, key].filter((path) => path !== undefined);
}
