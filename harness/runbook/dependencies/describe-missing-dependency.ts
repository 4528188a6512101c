/** Describes a missing dependency. Either the site or the runbook may be wrong, so it gives a fix for each. */
import type { Inventory } from "../../sandbox/cluster/index.ts";
import type { Diagnostic } from "../../core/index.ts";
import type { DependencyKind } from "../../ledger/index.ts";
import type { Dependency, LocatedDependency } from "./dependency.ts";
import { adviceToListPackage, canBePackaged } from "./packages.ts";

type Answers = Readonly<Record<DependencyKind, string>>;

const IN_SITE: Answers = {
  program: 'add the program to a host, or list it under "stubs"',
  host: 'add it under "hosts", or to a host\'s "aliases"',
  user: 'add it under "users"',
  unit: 'add its file to a host, or list it under "stubs"',
  file: 'add it to a host unless it holds a secret, or create it in "setup"',
  url: 'list it under "stubs"',
};

const FOR_CREDENTIAL: Readonly<Record<NonNullable<Dependency["credential"]>, string>> = {
  tls: 'generate a test one with "certificates" (on kind, in "setup")',
  ssh: 'list its path in a user\'s "keys" under "users", which gives the workstation a test key',
  kubeconfig: 'create a test one in "setup"',
};

const IN_PLATFORM: Answers = {
  program: 'add it to "programs", or to "commands" if "setup" installs it',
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

export function describeMissingDependency(
  dependency: Dependency & Pick<LocatedDependency, "form">,
  inventory: Pick<Inventory, "origin" | "packagesOn">,
): Required<Pick<Diagnostic, "fix" | "message">> {
  const fix = `If it exists in production, ${describeHowToAdd(dependency, inventory)}. Otherwise, ${staleReading(dependency)}.`;
  return { message: messageOf(dependency), fix };
}

function messageOf({ kind, name }: Dependency): string {
  switch (kind) {
    case "host":
      return `No machine is called "${name}".`;
    case "url":
      return `The drill's machines cannot reach ${name}.`;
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
  inventory: Pick<Inventory, "origin" | "packagesOn">,
  host?: string,
): string {
  const { kind, name } = dependency;
  const { origin } = inventory;
  if (origin === "platform") return `update the platform: ${IN_PLATFORM[kind]}`;

  const answer = kind === "program" ? answerForProgram(name, inventory) : answerInSite(dependency, host);
  return origin === "site"
    ? `update your site: ${answer}`
    : `describe your hosts in a site (see "drillbook capture") and ${answer}`;
}

function answerInSite({ credential, kind, name }: Dependency, host: string | undefined): string {
  if (kind !== "file") return IN_SITE[kind];

  const credentialKind = credential ?? credentialByName(name);
  if (credentialKind !== undefined) return FOR_CREDENTIAL[credentialKind];

  if (host === undefined) return IN_SITE.file;
  return `add it as hosts/${host}${name} unless it holds a secret, or create it in "setup"`;
}

/** A command such as `cp` does not show what a file is for. */
function credentialByName(path: string): Dependency["credential"] {
  if (/\/id_\w+$|\/\.ssh\/.*(?:key|pem)$/.test(path)) return "ssh";
  return /\.(?:crt|key|pem)$/.test(path) ? "tls" : undefined;
}

function answerForProgram(name: string, inventory: Pick<Inventory, "packagesOn">): string {
  // A script with a path is a file. Only the workstation has those that git tracks.
  const answer = name.includes("/") ? IN_SITE.file : IN_SITE.program;
  return canBePackaged(name) ? `${adviceToListPackage(inventory)}, ${answer}` : answer;
}

function staleReading({ form, kind }: Dependency & Pick<LocatedDependency, "form">): string {
  if (form === "markdown") return `correct the runbook, or ${IN_PLAN[kind]}`;
  return kind === "host" ? 'correct the runbook, or map it in the drill\'s "hosts"' : "correct the runbook";
}
