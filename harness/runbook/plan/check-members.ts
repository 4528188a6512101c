/** Asks about member ids and member names that a runbook has kept from an earlier incident. */
import { hasSubcommand } from "../commands/calls.ts";
import type { CommandInContext } from "./check-planned-command.ts";
import { wholeWord } from "./plan.ts";
import { ask, type Question } from "./question.ts";
import type { RunEnv } from "../run-env.ts";

const SUBCOMMANDS_WITH_ID = ["member remove", "member update", "member promote", "move-leader"];

/** etcdctl prints 64 bits in hexadecimal without leading zeros, and examples are often shortened. */
const MEMBER_ID = /^[\da-f]{6,16}$/i;

/** A cluster derives its member ids from its peer URLs, its token and the time, so no literal id fits a drill. */
export function* checkMemberIds({ earlier, location, planned, source }: CommandInContext): Iterable<Question> {
  // The program does not matter: it may be ssh, docker exec, or a variable that stands for etcdctl.
  const words = planned.command.split(/[\s"';]+/);
  if (!hasSubcommand(words, ...SUBCOMMANDS_WITH_ID)) return;

  const script = [...earlier, planned].map(({ command }) => command).join("\n");
  const variables = planned.command.match(/(?<=\$\{?)\w+/g) ?? [];
  const assigned = variables.flatMap(
    (name) => script.match(new RegExp(String.raw`(?<=\b${name}=["']?)\w+`, "g")) ?? [],
  );

  // A container's id has the same form, and stands before the subcommand. A loop has its ids after `in`.
  const operands = words.slice(words.findIndex((word) => ["member", "move-leader", "in"].includes(word)));
  const answers = Object.values(source.plan.values ?? {});

  for (const id of [...operands, ...assigned].filter((word) => MEMBER_ID.test(word))) {
    if (source.text.includes(id) && !answers.includes(id)) yield ask("member-id", location, { subject: id });
  }
}

/** If the runbook replaces a member by name, and the fault may break another, the seed would decide the outcome. */
export function* checkReplacedMember({ location, planned }: CommandInContext, env: RunEnv | null): Iterable<Question> {
  if (env === null || planned.part !== "recovery" || !env.roles.recovery.includes("failed")) return;

  const { faultTargets = [], members, inventory } = env;
  // The host may get no member from the installer. The run asks again once it is known.
  if (inventory?.isProvisional === true) return;

  const operands = /\b(?:member add|remove-node|delete node) (?:\\\n|[^\n;|&])*/.exec(planned.command)?.[0] ?? "";
  const withoutEndpoints = operands.replaceAll(/--endpoints[= ]\S+/g, "");
  const hosts = inventory?.hosts ?? new Map(members.map((member) => [member, member]));

  for (const member of members.filter((name) => !faultTargets.includes(name))) {
    const spellings = [...hosts].filter(([, node]) => node === member).map(([host]) => host);
    const named = spellings.filter((host) => new RegExp(wholeWord(host)).test(withoutEndpoints));
    if (named.length > 0) yield ask("other-member", location, { name: member, known: named });
  }
}
