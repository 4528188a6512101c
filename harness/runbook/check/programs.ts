/** Tells which programs a machine has, and checks that simulated programs support the calls made to them. */
import { posix } from "node:path";
import type { Inventory } from "../../sandbox/cluster/index.ts";
import { listOf, unique } from "../../core/index.ts";
import type { Words } from "../commands/calls.ts";
import type { ProgramCall } from "../commands/list-calls.ts";
import { fitsUsage, sharesSubcommand } from "../commands/usage.ts";
import { dependenciesAt } from "../dependencies/list-dependencies.ts";
import type { LocatedDependency } from "../dependencies/dependency.ts";
import { mayComeFromPackage } from "../dependencies/packages.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { severityOf, type RuleContext, type Hits } from "./rule.ts";

const SYSTEM_FOLDERS = new Set(["/bin", "/sbin", "/usr/bin", "/usr/sbin"]);

export function* checkUsage(call: ProgramCall, context: RuleContext): Hits {
  const [subject = "", ...args] = call.words;
  const usages = context.env.inventory?.commands.filter((usage) => usage.split(" ")[0] === subject) ?? [];
  if (usages.length === 0 || usages.some((usage) => fitsUsage(usage, args))) return;

  const callsProgram = dependenciesAt(call, context).some(({ kind }) => kind === "program");
  const message = describeUsages(subject, args, usages);
  if (callsProgram) yield { rule: "missing-command", severity: severityOf(call.isCertain), subject, message };
}

/**
 * @param program a name or an absolute path.
 * @param machine if undefined, any machine counts.
 */
export function hasProgram(program: string, machine: string | undefined, { installed, system }: Inventory): boolean {
  const { base: name, dir: folder } = posix.parse(program);
  const ownSystem = machine === WORKSTATION_ROLE ? system.workstation : system.node;
  const systems = machine === undefined ? Object.values(system) : [ownSystem];
  const isOfSystem = systems.some((names) => names.has(name));

  if (folder === "") return isOfSystem || installed.values().some((path) => posix.basename(path) === name);
  if (SYSTEM_FOLDERS.has(folder) && isOfSystem) return true;
  return installed.values().some((path) => program === path || program.startsWith(`${path}/`));
}

/** Whether the machine has no such program, and cannot get it from the site's packages either. */
export function lacksProgram(name: string, machine: string, inventory: Inventory): boolean {
  return !hasProgram(name, machine, inventory) && !mayComeFromPackage({ kind: "program", name, machine }, inventory);
}

/** Undefined unless the site says that none of the hosts on which the call may run has the program at this path. */
export function describeMisplacedProgram(
  { kind, machine, name: program }: LocatedDependency,
  call: ProgramCall,
  { hosts, statedPrograms, textsAt }: Inventory,
): { readonly message: string; readonly fix: string } | undefined {
  const mayRunOnWorkstation = machine === WORKSTATION_ROLE || (machine === undefined && call.host === undefined);
  const { base: name, dir: folder } = posix.parse(program);
  const isRelative = folder !== "" && !posix.isAbsolute(folder);
  if (kind !== "program" || mayRunOnWorkstation || isRelative) return undefined;

  // A host may have a script of that name among its files.
  const candidates = folder === "" ? [`/usr/local/bin/${name}`, `/usr/bin/${name}`] : [program, `/usr${program}`];
  if (candidates.some((path) => textsAt(path).length > 0)) return undefined;

  const hostNames = machine !== undefined && hosts.has(machine) ? [machine] : [...statedPrograms.keys()];
  const pathLists = hostNames.map((host) => statedPrograms.get(host)?.[name]);
  if (pathLists.length === 0 || !pathLists.every((paths) => paths !== undefined)) return undefined;

  const paths = unique(pathLists.flat());
  if (paths.some((path) => folder === "" || candidates.includes(path))) return undefined;

  const actual = paths.length === 0 ? "is absent" : `is at ${listOf(paths)}`;
  return {
    message: `There is no program "${program}" on ${listOf(hostNames)}. The site says that ${name} ${actual}.`,
    fix: 'Correct the runbook. Or, if your hosts have it, correct their "programs" in site.yaml.',
  };
}

function describeUsages(program: string, args: Words, usages: readonly string[]): string {
  // Other words may be values, such as a token.
  const shownWords = args.filter((word, index) => /^[a-z-]+$/.test(word) && (index < 2 || word.startsWith("-")));
  const name = [program, ...shownWords].join(" ");

  const similar = usages.filter((usage) => sharesSubcommand(usage, args));
  return similar.length > 0
    ? `The drill's machines cannot run "${name}" with these arguments. They accept: ${similar.join("; ")}.`
    : `The drill's machines cannot run "${name}". They have only: ${usages.join("; ")}.`;
}
