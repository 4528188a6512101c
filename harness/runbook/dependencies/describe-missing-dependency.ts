/** Describes a missing dependency. Either the site or the runbook may be wrong, so it gives a fix for each. */
import { isIPv6 } from "node:net";
import { posix } from "node:path";
import type { Inventory } from "../../sandbox/cluster/index.ts";
import type { DependencyKind } from "../../ledger/index.ts";
import { STATED_PROGRAMS } from "../../sandbox/site/index.ts";
import { isDevice, isPath, type Dependency, type LocatedDependency } from "./dependency.ts";
import { ADVICE_TO_INSTALL, adviceToListPackage, canBePackaged, fixForPackages } from "./packages.ts";

type Answers = Readonly<Record<Exclude<DependencyKind, "repository">, string>>;

const IN_SITE: Answers = {
  program: 'add the program to a host, or list it under "stubs"',
  host: 'add it under "hosts", or to a host\'s "aliases"',
  user: 'add it under "users"',
  unit: 'add its file to a host, or list it under "stubs"',
  file: 'add it to a host unless it holds a secret, or create it in "setup"',
  url: 'list it under "stubs"',
};

const GENERATE_CERTIFICATE = 'generate a test one with "certificates" (on kind, in "setup")';

const FOR_CREDENTIAL: Readonly<Record<NonNullable<Dependency["credential"]>, string>> = {
  ca: GENERATE_CERTIFICATE,
  certificate: GENERATE_CERTIFICATE,
  key: GENERATE_CERTIFICATE,
  ssh: 'list its path in a user\'s "keys" under "users", which gives the workstation a test key',
  kubeconfig: 'create a test one in "setup"',
};

const IN_PLATFORM: Answers = {
  program: 'add it to "programs", or install it in "setup"',
  host: "give a machine that name",
  user: 'add it in "setup"',
  unit: 'install it in "setup"',
  file: 'create it in "setup"',
  url: 'serve it in "setup"',
};

const REPLACE_COMMAND = 'use "run" or "skip" in the plan to replace or skip the command';
const REPLACE_WORD = 'replace the name under "values" in the plan';

const IN_PLAN: Answers = {
  program: REPLACE_COMMAND,
  host: 'map it under "machines" in the plan',
  user: REPLACE_WORD,
  unit: REPLACE_COMMAND,
  file: REPLACE_WORD,
  url: REPLACE_COMMAND,
};

/** What the machines have answered about a program that another machine has, or that is in another directory. */
interface Whereabouts {
  /** The names of the hosts that lack it, as one phrase. */
  readonly hosts: string;
  /** The path at which they have a program of that name. */
  readonly foundAt: string | undefined;
}

const KINDS_ON_MACHINES: ReadonlySet<DependencyKind> = new Set(["program", "user", "unit", "file"]);

/**
 * Whether the site's installer decides if the machines have it. Then the real servers lack it too, and a step that needs
 * it fails the runbook. No installer can give a drill's machines a device or a network.
 */
export function isUpToInstaller(dependency: Dependency, { hasInstaller }: Pick<Inventory, "hasInstaller">): boolean {
  return hasInstaller === true && KINDS_ON_MACHINES.has(dependency.kind) && !isDevice(dependency);
}

/** Says what is missing, and how to correct the site or the runbook. */
export function describeMissingDependency(
  dependency: Dependency & Pick<LocatedDependency, "form">,
  inventory: Pick<Inventory, "hasInstaller" | "origin" | "packagesOn" | "predatesEtcdutl">,
  whereabouts?: Whereabouts,
): { readonly message: string; readonly fix: string } {
  const { form, kind } = dependency;
  if (kind === "repository") return { message: messageOf(dependency), fix: fixForPackages(dependency.name, inventory) };

  if (isIPv6(dependency.name)) {
    const message = `The drill's machines have no IPv6, so they cannot reach ${dependency.name}.`;
    return { message, fix: "Use a name or an IPv4 address in the drill, or skip the command." };
  }

  if (isDevice(dependency)) {
    const message = `The drill's machines have no disks or other devices of their own, so they lack ${dependency.name}.`;
    return { message, fix: "Skip the command in the drill." };
  }

  if (inventory.predatesEtcdutl && posix.basename(dependency.name) === "etcdutl") {
    const fix = "Use etcdctl, which has `snapshot restore` and `snapshot status` in this version.";
    return { message: "etcd 3.4 has no etcdutl.", fix };
  }

  const fix = `If it exists in production, ${describeHowToAdd(dependency, inventory)}. Otherwise, ${staleReading(kind, form)}.`;
  if (whereabouts === undefined) return { message: messageOf(dependency), fix };

  const { foundAt, hosts } = whereabouts;
  const { name, searchPath } = dependency;
  if (foundAt === undefined) return { message: `Other machines have the program "${name}", but not ${hosts}.`, fix };
  if (isPath(dependency)) return { message: `There is no ${name} on ${hosts}, but there is ${foundAt}.`, fix };

  const searcher = searchPath === "sudo" ? "sudo" : "the runbook's shell";
  const howToFind = describeHowToFind(foundAt, dependency, inventory);
  return {
    message: `"${name}" is at ${foundAt} on ${hosts}, which is not on the PATH of ${searcher}.`,
    fix: `If it is on that PATH in production, ${howToFind}. Otherwise, write the full path in the runbook.`,
  };
}

function describeHowToFind(
  foundAt: string,
  { searchPath }: Dependency,
  { hasInstaller, origin }: Pick<Inventory, "hasInstaller" | "origin">,
): string {
  if (hasInstaller === true) return "make your installer put it there";
  if (searchPath === "sudo" || origin === "platform") return 'link it into /usr/local/bin in "setup"';

  return `add ${posix.dirname(foundAt)} to "PATH" under the site's "variables"`;
}

function messageOf({ kind, name }: Dependency): string {
  switch (kind) {
    case "host":
      return `No machine is called "${name}".`;
    case "url":
      return `The drill's machines cannot reach ${name}.`;
    case "repository":
      return `On the drill's machines, ${name} cannot install packages.`;
    case "file":
      return `The drill's machines have no ${name}.`;
    case "unit":
      return `The drill's machines have no service "${name.replace(/\.service$/, "")}".`;
    case "program":
    case "user":
      return `The drill's machines have no ${kind} "${name}".`;
  }
}

/** Names the entry that would add a dependency. @param host the site's host that is missing it, if known. */
export function describeHowToAdd(
  dependency: Dependency,
  inventory: Pick<Inventory, "hasInstaller" | "origin" | "packagesOn">,
  host?: string,
): string {
  const { kind, name } = dependency;
  const { origin } = inventory;
  if (kind === "repository") return adviceToListPackage(inventory);
  if (isUpToInstaller(dependency, inventory)) return "make your installer add it";
  if (origin === "platform") return `update the platform: ${IN_PLATFORM[kind]}`;

  const answer = kind === "program" ? answerForProgram(name, inventory) : answerInSite({ ...dependency, kind }, host);
  // Only etcd's machines can be built by an installer.
  const orInstall = inventory.packagesOn === "all" ? `, or ${ADVICE_TO_INSTALL}` : "";
  return origin === "site"
    ? `update your site: ${answer}`
    : `describe your hosts in a site (see "drillbook capture") and ${answer}${orInstall}`;
}

function answerInSite(
  { credential, kind, name }: Dependency & { readonly kind: keyof Answers },
  host: string | undefined,
): string {
  if (kind !== "file") return IN_SITE[kind];

  const credentialKind = credential ?? credentialByName(name);
  if (credentialKind !== undefined) return FOR_CREDENTIAL[credentialKind];

  if (host === undefined) return IN_SITE.file;
  return `add it as hosts/${host}${name} unless it holds a secret, or create it in "setup"`;
}

/** A command such as `cp` does not show what a file is for. */
function credentialByName(path: string): Dependency["credential"] {
  if (/\/id_\w+$|\/\.ssh\/.*(?:key|pem)$/.test(path)) return "ssh";
  return /\.(?:crt|key|pem)$/.test(path) ? "certificate" : undefined;
}

function answerForProgram(name: string, inventory: Pick<Inventory, "packagesOn">): string {
  const isToolOfEtcd = STATED_PROGRAMS.some((program) => program === posix.basename(name));
  if (isToolOfEtcd && inventory.packagesOn === "all") return 'list its path under the host\'s "programs"';

  // A script with a path is a file. Only the workstation has those that git tracks.
  const answer = name.includes("/") ? IN_SITE.file : IN_SITE.program;
  return canBePackaged(name) ? `${adviceToListPackage(inventory)}, ${answer}` : answer;
}

function staleReading(kind: keyof Answers, form: LocatedDependency["form"]): string {
  if (form === "markdown") return `correct the runbook, or ${IN_PLAN[kind]}`;
  return kind === "host" ? 'correct the runbook, or map it in the drill\'s "hosts"' : "correct the runbook";
}
