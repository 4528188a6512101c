/** Reports what a runbook needs and the real hosts don't have. */
import { unique } from "../../../core/index.ts";
import { WORKSTATION_ROLE, type ProductionDependency } from "../../../runbook/index.ts";
import { hostsWith, type SurveyedHost } from "../../../sandbox/site/index.ts";
import { nameDependency, nameHosts, paragraphOf } from "./paragraphs.ts";

/** Calls a runbook out of date only if the step must run, and is known to run on a host that lacks the dependency. */
export function describeMissing(
  dependencies: readonly ProductionDependency[],
  hosts: readonly SurveyedHost[],
): readonly string[] {
  const outdated: string[] = [];
  const uncertain: string[] = [];

  for (const dependency of dependencies.filter(({ mayBeProvided }) => !mayBeProvided)) {
    const { file, isCertain, line } = dependency;
    const describe = (others: readonly SurveyedHost[]): string =>
      `${file}:${line}: ${nameDependency(dependency)} was not found on ${nameHosts(others)}.`;

    const lacking = hosts.filter((host) => host.resultOf(dependency) === "absent");
    const choices = hostChoicesOf(dependency, hosts);
    const affected = unique(choices.filter((choice) => choice.every((host) => lacking.includes(host))).flat());

    if (affected.length > 0) {
      const list = isCertain ? outdated : uncertain;
      list.push(describe(affected));
    } else if (lacking.length > 0 && hostsWith(dependency, hosts).length === 0) {
      uncertain.push(describe(lacking));
    }
  }

  return [
    ...paragraphOf("The runbook may be out of date:", outdated),
    ...paragraphOf(
      "Check these lines, unless they are optional or run elsewhere, such as on your workstation:",
      uncertain,
    ),
  ];
}

/** The step runs on one host of each list. There is no list if it may run outside the site. */
function hostChoicesOf(
  { machine, sshHost }: ProductionDependency,
  hosts: readonly SurveyedHost[],
): readonly (readonly SurveyedHost[])[] {
  const eachOf = (isChosen: (host: SurveyedHost) => boolean): SurveyedHost[][] =>
    hosts.filter(isChosen).map((host) => [host]);
  const named = (name: string): SurveyedHost[][] => eachOf(({ spellings }) => spellings.includes(name));
  if (sshHost !== undefined) return named(sshHost);

  const targets = machine?.split(/,\s*/) ?? [];
  return targets.flatMap((target): readonly (readonly SurveyedHost[])[] => {
    switch (target) {
      case WORKSTATION_ROLE:
        return [];
      case "each member":
      case "each server":
        return eachOf(({ isMember }) => isMember);
      case "each worker":
        return eachOf(({ isWorker }) => isWorker);
      case "each node":
        return eachOf(({ isMember, isWorker }) => isMember || isWorker);
      default:
        // Any host may get a role such as `survivor`.
        return named(target).length > 0 ? named(target) : [hosts];
    }
  });
}
