/** Asks about each step that the plan runs on other machines than the runbook's text names. */
import { argumentsOf } from "../commands/calls.ts";
import { hostsOf, looksLikeHost, sshTargetsOf } from "../markdown/hosts.ts";
import { LocationReader, normalizeLocation, type HostMention } from "../markdown/locations.ts";
import { hasQuote, type Block } from "../markdown/blocks.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { UNANSWERED, type RunbookSource } from "./plan-file.ts";
import { unskippedBlocks, machineMapOf } from "./plan.ts";
import { ask, locationIn, type Question } from "./question.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { describeMachines, expandMachineNames, isHost, LOAD_BALANCER, machineNames, type RunEnv } from "./values.ts";

/** With these, a command on the workstation may act on the machine that the text names. */
const REMOTE_CLIENTS = [
  "ssh",
  "scp",
  "rsync",
  "kubectl",
  "oc",
  "d8",
  "helm",
  "velero",
  "rke",
  "ansible",
  "ansible-playbook",
];

/** Commands of one block, and the text that says where they run. */
interface Step {
  readonly hostMention: HostMention | undefined;
  readonly plannedCommands: [PlannedCommand, ...PlannedCommand[]];
}

interface Context {
  readonly source: RunbookSource;
  readonly env: RunEnv;
  readonly reader: LocationReader;
}

type Machines = ReadonlySet<string>;

/** Knows the hosts of the runbook, of its plan and of the drill. */
export function locationReaderFor(source: RunbookSource, env: RunEnv | null): LocationReader {
  const { nameByAddress, names } = hostsOf(source);
  const ofPlan = Object.keys(source.plan.machines ?? {}).filter(looksLikeHost);
  const ofSite = [...(env?.inventory?.hosts ?? [])]
    .filter(([, node]) => env?.nodes.includes(node))
    .map(([host]) => host);

  const hosts = [...names, ...nameByAddress.keys(), ...ofSite, ...(env?.nodes ?? []), ...ofPlan];
  const roles = [...(env?.roles.recovery ?? []), ...Object.keys(source.plan.machines ?? {}), ...plannedNamesOf(source)];
  return new LocationReader(
    hosts,
    roles.filter((role) => role !== UNANSWERED),
  );
}

/** The names in each `on` of the plan. */
function plannedNamesOf({ plan: { before = [], steps = [] } }: RunbookSource): readonly string[] {
  return [...before, ...steps].flatMap(({ on }) => on?.split(/,\s*/) ?? []);
}

/** @param plannedCommands the commands before the plan's values are put in. */
export function checkLocations(
  plannedCommands: readonly PlannedCommand[],
  source: RunbookSource,
  env: RunEnv | null,
): readonly Question[] {
  const reader = locationReaderFor(source, env);
  const context = { source, reader, env: env ?? assumedEnvOf(source) };
  const blocks = unskippedBlocks(source);
  const hostMentions = reader.hostMentionsIn(blocks);
  const running = plannedCommands.filter(({ how, repeatedAt }) => how !== "skipped" && repeatedAt === undefined);

  const steps = blocks.flatMap((block) => stepsOf(block, hostMentions.get(block), running, reader));
  return steps.flatMap((step) => checkStep(step, context) ?? []);
}

/** Without a drill, `each member` stands for the hosts that the plan lists, or else for three. */
function assumedEnvOf(source: RunbookSource): RunEnv {
  const listed = [...machineMapOf(source.plan)].filter(
    ([key, machine]) => isHost(key, source) && machine !== WORKSTATION_ROLE && machine !== LOAD_BALANCER,
  );
  const machines = new Set(listed.map(([, machine]) => machine));
  const members = machines.size >= 3 ? [...machines] : ["n1", "n2", "n3"];

  return { nodes: [], members, roles: { preparation: [], recovery: ["replacement-1", "replacement-2"] } };
}

/** Splits a block at each command whose prompt or comment names machines. */
function stepsOf(
  block: Block,
  hostMention: HostMention | undefined,
  plannedCommands: readonly PlannedCommand[],
  reader: LocationReader,
): readonly Step[] {
  const steps: Step[] = [];

  for (const planned of plannedCommands.filter((candidate) => candidate.block === block.line)) {
    const command = block.commands.find(({ line }) => line === planned.line);
    const ownHostMention = command && reader.hostMentionOf(command);
    const current = steps.at(-1);

    if (current === undefined || ownHostMention !== undefined) {
      steps.push({ hostMention: ownHostMention ?? hostMention, plannedCommands: [planned] });
    } else {
      current.plannedCommands.push(planned);
    }
  }
  return steps;
}

function checkStep({ plannedCommands, hostMention }: Step, context: Context): Question | undefined {
  const { env, source } = context;
  const [first] = plannedCommands;
  if (hostMention === undefined || isOverruled(hostMention, first)) return undefined;

  // A `?` is a question already.
  const names = namesIn(hostMention);
  if (names.some((name) => lookUp(name, context) === UNANSWERED)) return undefined;

  const targets = targetsOf(plannedCommands, context);
  if (targets.length === 0 || agrees(hostMention, expand(targets, env), context)) return undefined;

  const entryPath = first.commandPath ?? first.path;
  const location = { ...locationIn(source, first.line), after: entryPath, runbookLine: first.line };
  return ask("other-machine", location, {
    quote: hostMention.text,
    machines: describeMachines(targets.join(", "), source, env.nodes.length > 0 ? env : null),
    entry: `${source.planFile}:${source.lineOf(entryPath)}`,
  });
}

function namesIn({ hosts, locations }: HostMention): readonly string[] {
  return [...locations.flatMap((location) => location.split(", ")), ...hosts];
}

/** The quote must have every name, so that the question returns when the text gets another one. */
function isOverruled(hostMention: HostMention, { entry: { despite } }: PlannedCommand): boolean {
  if (despite === undefined || !hasQuote(hostMention.text, despite)) return false;
  return namesIn(hostMention).every((name) => hasQuote(despite.replaceAll(",", ""), name));
}

/** Where the commands act. Empty if that is unknown, or if the commands choose their machines themselves. */
function targetsOf(plannedCommands: readonly PlannedCommand[], context: Context): readonly string[] {
  const targets = plannedCommands.flatMap(({ command, on, shells }) => {
    const login = shells.flatMap(sshTargetsOf).at(-1);
    if (login !== undefined) return lookUp(login, context) ?? UNANSWERED;

    const isOnOneMachine = expandMachineNames(on ?? "", context.env).length === 1;
    return isOnOneMachine && sshTargetsOf(command).length > 0 ? [] : (on ?? UNANSWERED);
  });

  const isOnWorkstation = targets.every((target) => target === WORKSTATION_ROLE);
  const worksRemotely = isOnWorkstation && plannedCommands.some(mayActRemotely);
  return worksRemotely || targets.includes(UNANSWERED) ? [] : targets;
}

/** The plan's own command may be a script, whose calls are not known. */
function mayActRemotely({ command, how }: PlannedCommand): boolean {
  return how === "replaced" || argumentsOf(REMOTE_CLIENTS, command).length > 0;
}

function agrees({ hosts, locations }: HostMention, planned: Machines, context: Context): boolean {
  if (locations.length === 0) return fitsNames(hosts, planned, context);

  const location = locations.find((words) => fitsLocation(words, planned, context));
  if (location === undefined) return locations.length > 1 && fitsLocation(locations.join(", "), planned, context);

  // "On etcd-a, copy it to etcd-b" is clear. "On each node, but not etcd-b" needs an answer.
  const isClear = planned.size === 1 || context.reader.hostsIn(location).length > 0;
  return isClear || hosts.length === 0 || fitsNames(hosts, planned, context);
}

function fitsLocation(words: string, planned: Machines, context: Context): boolean {
  const { env, reader, source } = context;

  const [, exception = ""] = words.split(" except ");
  const excepted = reader.hostsIn(exception).flatMap((host) => lookUp(host, context) ?? []);
  if (!planned.isDisjointFrom(expand(excepted, env))) return false;

  if (lookUp(words, context) !== undefined || isHost(words, source)) return fitsNames([words], planned, context);
  if (words.includes(", ")) return fitsNames(words.split(", "), planned, context);
  return fitsNumber(normalizeLocation(words), planned, env);
}

/** A name that the plan does not translate may be any one machine. */
function fitsNames(names: readonly string[], planned: Machines, context: Context): boolean {
  const { nameByAddress } = hostsOf(context.source);
  const unknown = names.filter((name) => lookUp(name, context) === undefined);
  const unknownCount = new Set(unknown.map((name) => nameByAddress.get(name) ?? name)).size;
  const meant = expand(
    names.flatMap((name) => lookUp(name, context) ?? []),
    context.env,
  );

  if (meant.size + unknownCount !== planned.size) return false;
  return meant.isSubsetOf(planned) || (coversMembers(planned, context.env) && !meant.has(WORKSTATION_ROLE));
}

/** Even words that the plan does not translate say how many machines they mean: one, some or all. */
function fitsNumber(words: string, planned: Machines, env: RunEnv): boolean {
  if (env.members.length === 1 || /worker/.test(words)) return true;

  if (
    /^each (?:etcd |control.plane )?(?:node|member|host|server|machine|master|control.plane|three|five|them)$/.test(
      words,
    )
  ) {
    return coversMembers(planned, env);
  }
  if (/^(?:an?|any|one) /.test(words)) return planned.size === 1;
  if (/\b(?:others?|remaining|rest|except)\b/.test(words) && /^each |(?:s|two|four|rest|them)$/.test(words)) {
    return planned.size > 1 && !coversMembers(planned, env);
  }

  const mayBeSeveral = /^each |^both |(?:s|control.plane)$/.test(words);
  return mayBeSeveral || planned.size === 1;
}

/** A role gets its member only in the run, so `survivor, each replacement` is known to be all members by its count. */
function coversMembers(machines: Machines, { members, workers = [] }: RunEnv): boolean {
  return machines.difference(new Set([WORKSTATION_ROLE, ...workers])).size >= members.length;
}

/** The drill's machines for the runbook's words. Undefined if neither the plan nor the drill knows them. */
function lookUp(words: string, { env, source }: Context): string | undefined {
  const machines = machineMapOf(source.plan);
  const host = env.inventory?.hosts.get(words) ?? hostsOf(source).nameByAddress.get(words) ?? words;
  const isSynonym = (name: string): boolean => normalizeLocation(name) === normalizeLocation(host);

  const key = machines.has(words) ? words : machines.keys().find(isSynonym);
  return key === undefined ? machineNames(env, "recovery").find(isSynonym) : machines.get(key);
}

function expand(targets: readonly string[], env: RunEnv): Machines {
  const names = targets.flatMap((target) => expandMachineNames(target, env));
  return new Set(names.map((name) => predictMember(name, env) ?? name));
}

/** If the fault names one member, that one is `failed`, and the first of the others by name is `healthy`. */
function predictMember(role: string, { faultTargets = [], members }: RunEnv): string | undefined {
  const [target] = faultTargets;
  if (target === undefined || faultTargets.length > 1 || !members.includes(target)) return undefined;

  if (role === "failed") return target;
  return role === "healthy" ? members.toSorted().find((member) => member !== target) : undefined;
}
