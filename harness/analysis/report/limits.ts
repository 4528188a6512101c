/** What a pass does not cover. */
import { formatLimit, listOf } from "../../core/index.ts";
import type { DrillResult } from "../judge/index.ts";
import { entriesOf, listHosts, type EntryOf, type Ledger, type StepEntry } from "../../ledger/index.ts";
import { LATER_EFFECTS, limitsOfServices } from "./other-services.ts";
import { describeLowTerm } from "./term-rollback.ts";

export function limitsOfPass(ledger: Ledger, result: DrillResult): string[] {
  const { control, environment, outcome, runbook } = result;
  if (outcome !== "passed" || control !== "none" || runbook === null) return [];

  const limits = [
    ...applicationNotes(ledger),
    ...applicationHoldNote(ledger),
    ...describeLowTerm(ledger, result),
    ...fixedNamesNote(ledger),
    ...limitsOfServices(ledger, result),
    ...standbyNote(ledger),
    ...apiEndpointNote(ledger),
    ...newClusterNote(ledger),
    ...newTimersNote(ledger),
    ...changedFilesNote(ledger),
    ...newMemberNote(ledger),
  ];

  const oneUser = environment.absentCapabilities.find(({ capability }) => capability === "several-users");
  if (oneUser) limits.push(`File ownership was not checked: ${oneUser.reason}.`);

  const { isTooLargeToHash, unsupported } = ledger.header.spec.store;
  if (isTooLargeToHash) {
    limits.push(`The members were compared key by key, not by hash: ${unsupported["state-hash"]}.`);
  }

  return limits;
}

function applicationNotes(ledger: Ledger): string[] {
  const { application, checks } = ledger.header.spec;
  if (application === undefined) return [];

  const coverage = checks.some(({ id }) => id === "user-checks")
    ? `This pass covers only the data of ${application} that your \`write\`, \`readAll\` and \`verify\` functions use.`
    : `This pass covers only the data of ${application} that your \`write\` and \`readAll\` functions use. To cover other tables and sequences, add a \`verify\` check.`;

  const pods = entriesOf(ledger, "application-pods").at(-1)?.pods ?? [];
  const keptPods = pods.filter(({ hasController }) => !hasController).map(({ name }) => name);
  if (keptPods.length === 0) return [coverage];

  return [coverage, `Pods without a controller were not replaced: ${listOf(keptPods)}.`];
}

function applicationHoldNote({ header: { spec } }: Ledger): string[] {
  if (spec.applicationHoldMs === undefined) return [];

  return [
    `Drillbook watched ${spec.application} for ${formatLimit(spec.applicationHoldMs)} before the reboot. If it can take longer to fail, raise \`application.holdFor\`.`,
  ];
}

/** Where no pod runs, only the leaders' work shows that the controllers and the scheduler act. */
function standbyNote(ledger: Ledger): string[] {
  const isChecked = entriesOf(ledger, "kubernetes-check").some(({ check }) => check === "controllers-act");
  const members = entriesOf(ledger, "node").filter(({ initialRole }) => initialRole === "member");
  if (!isChecked || members.length < 2) return [];

  return ["The scheduler and the controller manager were seen to work only on the nodes that hold their leases."];
}

function newMemberNote(ledger: Ledger): string[] {
  const attempt = entriesOf(ledger, "new-member").at(-1)?.attempt;
  return attempt?.status === "not-tried" ? [`No new member was added: ${attempt.reason}.`] : [];
}

/** On kind, a name or a load balancer leads to the API, unless the site says that the nodes use an address. */
function apiEndpointNote(ledger: Ledger): string[] {
  const hasMoved = ({ address, node }: EntryOf<"node">): boolean =>
    entriesOf(ledger, "machine-state").some(
      (state) => state.node === node && state.addresses?.includes(address) === false,
    );
  if (!ledger.header.spec.hasFixedApiEndpoint || !entriesOf(ledger, "node").some(hasMoved)) return [];

  return [
    "The API's endpoint did not change with the address, so the kubeconfigs of the workers and kube-proxy needed no update. If yours have a control plane's IP address, give your site its kubeadm configuration.",
  ];
}

function newClusterNote({ header: { spec } }: Ledger): string[] {
  return spec.replacesCluster ? ["The cluster is new, so your objects were not compared with the old ones."] : [];
}

function newTimersNote(ledger: Ledger): string[] {
  const timersOf = (when: string): Set<string> =>
    new Set(
      entriesOf(ledger, "machine-state").flatMap((state) => (state.when === when ? (state.activeTimers ?? []) : [])),
    );
  const added = [...timersOf("after").difference(timersOf("before"))];
  return added.length === 0 ? [] : [`The runbook started ${listOf(added)}. ${LATER_EFFECTS}`];
}

/** A unit, a cron job or a login rule may act long after the drill. */
function changedFilesNote(ledger: Ledger): string[] {
  const { after = [], before = [] } = Object.groupBy(entriesOf(ledger, "machine-state"), ({ when }) => when);
  const paths = after.flatMap(({ checksums = {} }) =>
    Object.keys(checksums).filter((path) => before.every((old) => old.checksums?.[path] !== checksums[path])),
  );
  return paths.length === 0 ? [] : [`The runbook wrote ${listOf(paths)}. ${LATER_EFFECTS}`];
}

/** A command that singles out a member by name may work only because the seed let the fault hit the right ones. */
function fixedNamesNote(ledger: Ledger): string[] {
  const members = entriesOf(ledger, "node").flatMap(({ initialRole, node }) => (initialRole === "member" ? node : []));
  const { isByName, targets = [] } = entriesOf(ledger, "fault")[0] ?? {};
  if (targets.length >= members.length || isByName) return [];

  const { runbook } = ledger.header;
  const steps = entriesOf(ledger, "step").filter(({ mutates, startMs }) => mutates && startMs !== null);
  // The same command for each of the members singles out none.
  const anyName = new RegExp(members.map((member) => RegExp.escape(member)).join("|"), "gi");
  const stepsByCommand = Map.groupBy(steps, ({ command = "" }) => command.replaceAll(anyName, ""));
  const named = [...stepsByCommand.values()].flatMap((group) => {
    const names = members.filter((member) => group.some((step) => namesMember(step, member, runbook)));
    return names.length < members.length ? names : [];
  });
  if (named.length === 0) return [];

  const list = listHosts(
    ledger,
    members.filter((member) => named.includes(member)),
  );
  return [
    `The runbook or its plan names ${list}, so this result applies only to a fault on ${listHosts(ledger, targets)}.`,
  ];
}

function namesMember(
  { command = "", file, line, role }: StepEntry,
  member: string,
  runbook: Ledger["header"]["runbook"],
): boolean {
  if (file !== undefined || runbook === null) return false;

  const lastLine = line + command.split("\n").length - 1;
  const written = runbook.text
    .split("\n")
    .slice(line - 1, lastLine)
    .join("\n");
  const wholeName = new RegExp(`(?<![\\w-])${RegExp.escape(member)}(?![a-z\\d-])`, "i");

  // Code may choose its machines while it runs, as with Ansible's `group_by`.
  const { givenMachines, text } = runbook;
  const isNamedAnywhere = givenMachines === undefined || givenMachines.includes(member) || wholeName.test(text);
  // A plan can map a member's name to a role, such as the failed member. The command then has another name.
  const isNamedInCommand = wholeName.test(written) && wholeName.test(command);
  return (role === member && isNamedAnywhere) || isNamedInCommand;
}
