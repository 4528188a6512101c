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
  file: 'add it to a host, or create it in "setup"',
  url: 'list it under "stubs"',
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
  const fix = `If it exists in production, ${incompleteReading(dependency, inventory)}. Otherwise, ${staleReading(dependency)}.`;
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

function incompleteReading({ kind, name }: Dependency, inventory: Pick<Inventory, "origin" | "packagesOn">): string {
  const { origin } = inventory;
  if (origin === "platform") return `update the platform: ${IN_PLATFORM[kind]}`;

  const answer = kind === "program" ? answerForProgram(name, inventory) : IN_SITE[kind];
  return origin === "site"
    ? `update your site: ${answer}`
    : `describe your hosts in a site (see "drillbook capture") and ${answer}`;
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
