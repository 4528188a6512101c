/** The comment at the top of a new plan. It tells the user what can be written in place of a `?`. */
import { LOAD_BALANCER_VARIABLE } from "../../sandbox/cluster/index.ts";
import { variablePrefix } from "../../sandbox/store/index.ts";
import { unique } from "../../core/index.ts";
import { UNANSWERED } from "../plan/plan-file.ts";
import { machineNames, type RunEnv } from "../run-env.ts";

const INTRODUCTION = `This plan says how Drillbook follows your runbook. Replace each "${UNANSWERED}" with what a reader would do.`;

const EXAMPLES = [
  "Entries run in the order in which they stand. They can say, for example:",
  "  - { block: WORDS, on: MACHINE, parallel: machines }         all of its machines at once",
  "  - { block: WORDS, on: MACHINE, readOnly: true, retry: 2m }  a check that may need time",
  "  - { block: WORDS, skip: REASON }                            sample output, or an alternative",
  "  - { command: WORDS, mayFail: true }                         one command of the block above",
  "  - { text: WORDS, on: MACHINE, run: COMMAND }                a step that is written as prose",
];

/** @param env null if no drill uses the runbook. */
export function openingCommentFor(env: RunEnv | null): readonly string[] {
  const names =
    env === null
      ? ["No drill uses this runbook yet. Its machines and variables depend on the drill."]
      : [...describeMachines(env), "", ...describeVariables(env)];

  return [INTRODUCTION, "", ...names, "", ...EXAMPLES];
}

function describeMachines(env: RunEnv): readonly string[] {
  const { nodes, roles } = env;
  const groups = machineNames(env, "recovery").filter((name) => name.startsWith("each "));

  const rows = {
    "by name": ["workstation", ...nodes],
    "by role": unique(roles.recovery),
    "roles before the fault": unique(roles.preparation),
    groups,
  };
  const filledRows = Object.entries(rows).filter(([, names]) => names.length > 0);
  return [
    'Machines for "on" and "machines":',
    ...filledRows.map(([label, names]) => `  ${label}: ${names.join(", ")}`),
  ];
}

function describeVariables({ hasLoadBalancer = false, nodes, roles, siteVariables = [] }: RunEnv): readonly string[] {
  const prefixes = unique([...roles.recovery, ...nodes].map(variablePrefix));

  return [
    'Variables for "values":',
    "  the machine that runs the command: $NODE_NAME, $NODE_ADDRESS, $CLIENT_URL, $PEER_URL",
    "  another machine: $X_NAME, $X_ADDRESS, $X_CLIENT_URL, $X_PEER_URL, $X_MEMBER_ID",
    `    where X is one of ${prefixes.join(", ")}`,
    ...(hasLoadBalancer ? [`  the load balancer: $${LOAD_BALANCER_VARIABLE}`] : []),
    ...(siteVariables.length > 0 ? [`  set by your site: ${siteVariables.map((name) => `$${name}`).join(", ")}`] : []),
  ];
}
