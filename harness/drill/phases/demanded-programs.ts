import { onDemandPrograms } from "../../sandbox/cluster/index.ts";
import { scriptsCalledBy, stepsOf, type Runbook } from "../../runbook/index.ts";
import { ANSIBLE_PROGRAM } from "../../sandbox/programs/index.ts";
import type { Drill } from "./drill.ts";

/** The programs that are fetched only if something in the drill may call them, such as `velero`. */
export function demandedPrograms(drill: Drill, runbook: Runbook | null): readonly string[] {
  const { installers = [], platform, siteSetup, trackedFiles, verify = [] } = drill;
  const code = [...(runbook?.code ?? []), ...(siteSetup ? [siteSetup] : []), ...installers];
  const steps = runbook === null ? [] : stepsOf(runbook);
  const texts = [...[...steps, ...code].map(({ text }) => text), ...verify.map(({ run }) => String(run))];
  if (trackedFiles !== undefined) texts.push(...scriptsCalledBy(texts, trackedFiles));

  const isNamed = (program: string): boolean => texts.some((text) => text.includes(program));
  const programs = onDemandPrograms(platform).filter(isNamed);

  // With the user's site, Markdown and `make` can call Ansible too.
  const needsAnsible =
    code.some(({ form }) => form === "playbook") || (trackedFiles !== undefined && isNamed(ANSIBLE_PROGRAM));
  return needsAnsible ? [...programs, ANSIBLE_PROGRAM] : programs;
}
