/** Says how to add what a runbook needs, the real hosts have, and the site lacks. */
import { join } from "node:path";
import { presenceOf, type ProductionDependency, type ProductionNeeds } from "../../../runbook/index.ts";
import type { Inventory, Platform } from "../../../sandbox/cluster/index.ts";
import { hostsWith, keyOfLookup, parseStub, stubProblem, type SurveyedHost } from "../../../sandbox/site/index.ts";
import { nameDependency, nameHosts } from "./paragraphs.ts";

interface ProposalContext {
  readonly hosts: readonly SurveyedHost[];
  readonly platform: Platform;
  readonly inventory: Inventory;
  readonly folder: string;
}

const STANDARD_DIRECTORY = /^\/(?:home|mnt|opt|root|srv|usr|var(?:\/lib|\/log)?)$/;
const CREDENTIAL_PATH = /\.(?:crt|key|pem|p12|pfx)$|\/\.ssh\/|kube\/?config/;
const BACKUP_NAME = /backup|snap|dump|restore/i;

/** One proposal for each dependency, with the first line that needs it. */
export function proposeEntries(needs: ProductionNeeds, context: ProposalContext): readonly string[] {
  return [...Map.groupBy(needs.dependencies, keyOfLookup).values()].flatMap((uses) => {
    const [first] = uses;
    // A drill takes its own backup, so a snapshot from production has no place in the site.
    if (first === undefined || uses.some(({ isSnapshot }) => isSnapshot) || isOnMachines(first, context)) return [];

    const owners = hostsWith(first, context.hosts);
    if (owners.length === 0) return [];

    const advice = adviceFor(first, needs, { ...context, hosts: owners });
    const stub = mayBeStubbed(uses, owners) ? ` If you don't want to test it, add "stubs: [${first.name}]".` : "";
    const doubt = first.mayBeProvided ? " Ignore this if an earlier step creates it." : "";
    return `${first.file}:${first.line}: ${nameDependency(first)} is on ${nameHosts(owners)}.\n    ${advice}${stub}${doubt}`;
  });
}

function isOnMachines(dependency: ProductionDependency, { inventory, platform }: ProposalContext): boolean {
  const { name } = dependency;
  const { dataDir, pathsByNode = {} } = platform.member;
  const dataDirs = [dataDir, ...Object.values(pathsByNode).map((paths) => paths.dataDir)];
  const isData = dataDirs.some(
    (directory) => `${directory}/`.startsWith(`${name}/`) || name.startsWith(`${directory}/`),
  );

  return isData || STANDARD_DIRECTORY.test(name) || ["present", "unknown"].includes(presenceOf(dependency, inventory));
}

function adviceFor(
  dependency: ProductionDependency,
  { certificates }: ProductionNeeds,
  { folder, hosts, inventory }: ProposalContext,
): string {
  const { kind, name } = dependency;
  const inSite = (path: string): string => join(folder, "hosts", hosts.length === 1 ? nameHosts(hosts) : "HOST", path);

  if (kind === "unit") return `Add it as ${inSite(`/etc/systemd/system/${name}`)}, with the program that it runs.`;
  if (kind === "program") {
    if (name.startsWith("/")) return `Add it as ${inSite(name)}, without any secrets.`;

    const alternative = inventory.packagesOn === "all" ? ', or list its Debian package under "packages"' : "";
    return `Add it as ${inSite(`/usr/local/bin/${name}`)}${alternative}.`;
  }

  if (hosts.some((host) => host.resultOf(dependency) === "directory")) return 'Create this directory in "setup".';
  if (CREDENTIAL_PATH.test(name) || certificates.some(({ key }) => key === name)) {
    return 'Generate one for the drill in "setup". Never commit a private key.';
  }
  return `If it holds no key, other secret or production data, add it as ${inSite(name)}. Otherwise, create it in "setup" or in the drill's backup.`;
}

/** A stub for the backup would hide what the drill is there to test. Any unit that is not a daemon may be the backup. */
function mayBeStubbed(uses: readonly ProductionDependency[], owners: readonly SurveyedHost[]): boolean {
  return uses.every((use) => {
    const isDaemon = owners.every((host) => host.resultOf(use) === "daemon");
    const isBackup = use.part === "preparation" || BACKUP_NAME.test(use.name);
    const isAllowed = stubProblem(parseStub(use.name, use.file), []) === undefined;

    return (use.kind === "program" || isDaemon) && !isBackup && isAllowed;
  });
}
