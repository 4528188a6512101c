/** The choices that define a new drill: the platform, the disaster, and what happens before it. */
import { badInput, formatDiagnostic } from "../../core/index.ts";
import { disastersOf, type OfferedDisaster } from "../../drill/fault/index.ts";
import { whyNotDrillable } from "../../runbook/lint/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import type { Terminal } from "../../runner/terminal/index.ts";
import {
  chooseMachines,
  isInstalled,
  listsHosts,
  platformOfSite,
  type MachineFlags,
  type MachineChoice,
} from "./choose-machines.ts";
import { PLATFORMS, QUOTA_BYTES, type DrillChoice, type PlatformChoice } from "./drill-module.ts";
import { chooseObjectives, type Objectives } from "./choose-objectives.ts";
import { chooseBackup, type BackupFlags } from "./choose-backup.ts";
import { chooseCalls } from "./choose-calls.ts";
import type { Prompts } from "../read/prompts.ts";
import { Interview } from "./interview.ts";
import type { Project } from "../read/project.ts";
import type { OutlinedRunbook } from "../read/outline.ts";
import { withProposedCwd } from "./working-directory.ts";

export interface ChoiceFlags extends BackupFlags, MachineFlags, Partial<Objectives> {
  readonly platform?: string;
  readonly fault?: string;
  readonly application?: string;
  readonly members?: string;
}

interface Context {
  readonly flags: ChoiceFlags;
  readonly interview: Interview;
  readonly project: Project;
  readonly runbook: OutlinedRunbook;
}

const OWN_DEFAULT = "Drillbook's default";

const ANY_MEMBER = {
  value: "(any)",
  description: "each run picks one; choose this if the runbook works for any member",
};

const GROUP_BY_SCOPE: Readonly<Record<OfferedDisaster["scope"], string>> = {
  "one-member": "A failure of one member",
  majority: "A failure of most members",
  "all-members": "A failure of all members",
  kubernetes: "A failure of Kubernetes or an application",
};

/** @returns undefined if a question stays open. @throws DrillError `usage` for what cannot be drilled. */
export async function chooseDrill(
  runbook: OutlinedRunbook,
  flags: ChoiceFlags,
  project: Project,
  terminal: Terminal,
  prompts?: Prompts,
): Promise<DrillChoice | undefined> {
  const interview = new Interview(terminal, prompts);
  const context = { flags, interview, project, runbook };

  const platform = await choosePlatform(context);
  const machines =
    platform === undefined
      ? {}
      : await chooseMachines(platform.value, {
          flags,
          interview,
          project,
          terminal,
          runbook: runbook.file,
          create: platform.create,
        });
  const disaster = platform && (await chooseDisaster(platform, machines, context));
  const hasApplication = platform !== undefined && (await chooseApplication(platform, disaster, context));
  const members = platform && (await chooseMembers(platform, machines, disaster, context));
  const backup = await chooseBackup({ ...context, platform, machines, members, disaster });

  if (platform === undefined || disaster === undefined || backup === undefined || members === undefined) {
    const hasWrittenSite = flags.install !== undefined && platform !== undefined;
    interview.say(
      "",
      `${hasWrittenSite ? "Only the site" : "Nothing"} was written. Answer the unresolved questions with the flags above, or run init in an interactive terminal.`,
    );
    return undefined;
  }

  const losesWrites = backup !== "none" || disaster.fault.drillDefaults?.recoveryPoint?.kind === "database";
  const defaults = { rto: platform.value === "etcd" ? "2m" : "5m", rpo: losesWrites ? "1h" : "0s" };
  const objectives = await chooseObjectives(flags, defaults, interview);

  const { code, file } = runbook;
  const recovery = code && withinLimits(file, () => withProposedCwd(code, terminal.cwd));
  const choice = await chooseCalls(
    { platform, machines, disaster, hasApplication, backup, recovery, members, objectives },
    interview,
  );

  interview.say("");
  return choice;
}

async function choosePlatform(context: Context): Promise<PlatformChoice | undefined> {
  const { flags, interview, runbook } = context;
  const refusal = withinLimits(runbook.file, () => whyNotDrillable(runbook));
  if (refusal !== undefined && flags.platform === undefined) throw badInput(formatDiagnostic(refusal));

  const name = await interview.settle({
    label: "Platform",
    text: "How is your cluster set up?",
    flag: "--platform",
    given: flags.platform,
    choices: PLATFORMS,
    fallback: flags.platform === undefined ? impliedPlatform(context) : undefined,
  });

  if (name === undefined) {
    interview.say(
      flags.fault === undefined
        ? "Disaster: unresolved. The choices for --fault depend on the platform."
        : `Disaster: ${flags.fault}. It is checked once the platform is known.`,
    );
  }
  return PLATFORMS.find(({ value }) => value === name);
}

function impliedPlatform({ flags, project }: Context): { readonly value: string; readonly origin: string } | undefined {
  if (flags.install !== undefined) return { value: "etcd", origin: "because of --install" };

  const value = platformOfSite(flags, project.cwd);
  return value === undefined ? undefined : { value, origin: "from your site" };
}

async function chooseDisaster(
  platform: PlatformChoice,
  machines: MachineChoice,
  context: Context,
): Promise<OfferedDisaster | undefined> {
  const cluster = platform.create(machines);
  const disasters = disastersOf(cluster)
    .filter(({ needsSmallQuota = false }) => !needsSmallQuota || platform.smallQuota !== undefined)
    .filter((disaster) => !needsPeers(disaster) || cluster.members.length > 1);

  // `--fault` still accepts a disaster that the menu leaves out.
  const offered = disasters.filter(
    ({ name, resembles }) => name === context.flags.fault || !disasters.some(({ fault }) => fault.name === resembles),
  );
  const choices = Object.entries(GROUP_BY_SCOPE).flatMap(([scope, group]) =>
    offered
      .filter((disaster) => disaster.scope === scope)
      .map(({ name, title }) => ({ value: name, description: title, group })),
  );

  const chosen = await context.interview.settle({
    label: "Disaster",
    text: "What does the runbook recover from?",
    flag: "--fault",
    given: context.flags.fault,
    choices,
  });

  const disaster = disasters.find(({ name }) => name === chosen);
  if (disaster?.needsSmallQuota === true && isInstalled(machines)) {
    context.interview.say(
      `This disaster needs a small quota. In site.yaml, make your installer set quota-backend-bytes to ${QUOTA_BYTES}.`,
    );
  }

  // Only a site's members have the names that a runbook may use.
  return disaster && listsHosts(machines) ? chooseTarget(disaster, cluster.members, context.interview) : disaster;
}

/** Asks which member a disaster of one member hits. Without a terminal, `read` asks if the runbook depends on it. */
async function chooseTarget(
  disaster: OfferedDisaster,
  members: readonly string[],
  { prompts }: Interview,
): Promise<OfferedDisaster> {
  if (disaster.scope !== "one-member" || members.length === 1 || prompts === undefined) return disaster;

  const choices = [ANY_MEMBER, ...members.map((value) => ({ value, description: "" }))];
  const member = await prompts.choose("Which member should the drill break?", choices);
  if (member === ANY_MEMBER.value) return disaster;

  return { ...disaster, options: { ...(disaster.options as object), targets: { nodes: [member] } } };
}

function needsPeers({ fitsSingleMember = false, scope }: OfferedDisaster): boolean {
  return scope === "majority" || (scope === "one-member" && !fitsSingleMember);
}

/** @returns whether the drill gets an application. */
async function chooseApplication(
  platform: PlatformChoice,
  disaster: OfferedDisaster | undefined,
  { flags, interview }: Context,
): Promise<boolean> {
  const given = flags.application;
  if (platform.value !== "kind") {
    if (given !== undefined) throw badInput("--application only works with --platform kind.");
    return false;
  }

  const isRequired = disaster?.needsApplication === true;
  if (isRequired && given === "no") {
    throw badInput(`The disaster ${disaster.name} needs an application. Remove --application no.`);
  }

  const answer = await interview.settle({
    label: "Application",
    text: "Should the drill also check the data of an application, such as a database?",
    flag: "--application",
    given: given ?? (isRequired ? "yes" : undefined),
    choices: [
      { value: "yes", description: "the drill also checks your application's data" },
      { value: "no", description: "the drill checks only Kubernetes and etcd" },
    ],
    fallback: { value: "no", origin: OWN_DEFAULT },
  });
  return answer === "yes";
}

async function chooseMembers(
  platform: PlatformChoice,
  machines: MachineChoice,
  disaster: OfferedDisaster | undefined,
  { flags, interview }: Context,
): Promise<number | undefined> {
  const given = flags.members;
  if (listsHosts(machines) || platform.sizes === undefined) {
    const origin = listsHosts(machines) ? "your site" : `the platform ${platform.value}`;
    if (given !== undefined) throw badInput(`Remove --members, because ${origin} already defines the members.`);
    return platform.create(machines).members.length;
  }

  const needsSeveral = disaster !== undefined && needsPeers(disaster);
  if (needsSeveral && given === "1") throw badInput(`--members: the disaster ${disaster.name} needs 3 or more.`);

  const sizes = platform.sizes.filter((size) => size > 1 || !needsSeveral).map(String);
  const [onlySize, secondSize] = sizes;
  const isKind = platform.value === "kind";

  const count = await interview.settle({
    label: "Members",
    text: `How many ${isKind ? "control plane nodes" : "members"} does your cluster have?`,
    flag: "--members",
    given: given ?? (secondSize === undefined ? onlySize : undefined),
    choices: sizes.map((value) => ({ value, description: value === "1" ? "a single one" : `a cluster of ${value}` })),
    fallback: isKind ? undefined : { value: "3", origin: OWN_DEFAULT },
  });
  return count === undefined ? undefined : Number(count);
}
