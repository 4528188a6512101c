import { basename, dirname, resolve } from "node:path";
import { stringify } from "yaml";
import { runSecrets, schemaComment } from "../../core/index.ts";
import { drillPlan, type Drill } from "../../drill/phases/index.ts";
import {
  addSecretsOfPlan,
  changedStepsOf,
  download,
  NotCachedError,
  parsePlan,
  readSource,
  resolvePlan,
  WORKSTATION_ROLE,
  type ChangedStep,
  type Plan,
  type Question,
  type RunbookSource,
  type RunEnv,
} from "../../runbook/index.ts";
import {
  acceptPlan,
  completeSkeleton,
  followTextChanges,
  resetMachines,
  type SkeletonChoices,
} from "../../runbook/skeleton/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import { hasFeature } from "../../sandbox/cluster/index.ts";
import type { Project } from "./project.ts";

/** A runbook, whose plan is written, answered and confirmed. */
export class PlanEditor {
  readonly #drill: Drill | null;
  readonly #env: RunEnv | null;
  readonly #project: Project;
  source: RunbookSource;

  constructor(source: RunbookSource, drill: Drill | null, env: RunEnv | null, project: Project) {
    this.source = source;
    this.#drill = drill;
    this.#env = env;
    this.#project = project;
  }

  /** Also tells the filter about the plan's secrets, since the caller may print its commands. */
  planOf(source: RunbookSource = this.source): Plan {
    const plan = withinLimits(source.file, () =>
      this.#drill && this.#env ? drillPlan(this.#drill, source, this.#env) : resolvePlan(source, null),
    );

    addSecretsOfPlan(source.plan, plan.plannedCommands, runSecrets);
    return plan;
  }

  /** Writes the plan's skeleton, or adds what the plan lacks. */
  complete(choices?: SkeletonChoices): void {
    const { file, planFile, planText } = this.source;
    const source = planText === null ? this.#withPlan(emptyPlanFor(file, planFile, this.#project)) : this.source;

    const options = { ...choices, env: this.#env, onlyMachine: this.#onlyMachine() };
    this.#save(withinLimits(file, () => completeSkeleton(source, options)));
  }

  /** Reads the plan again, after the user has edited it. @param file as the command line names the runbook. */
  async reload(file: string): Promise<void> {
    this.source = await loadRunbookSource(file, this.#project);
  }

  /** Adapts the plan to the changed text, unless that leaves a question open. */
  followTextChanges(committed: RunbookSource | null): void {
    const adapted = this.#withPlan(withinLimits(this.source.file, () => followTextChanges(this.source, committed)));
    if (!needsAnswers(this.planOf(adapted))) this.source = adapted;
  }

  /** The steps that may have moved to another machine since the plan was confirmed. */
  changedSteps(): readonly ChangedStep[] {
    const steps = withinLimits(this.source.file, () => changedStepsOf(this.source, this.planOf().plannedCommands));
    return steps.filter(({ entries }) => entries.some(({ on }) => on !== this.#onlyMachine()));
  }

  resetMachines(steps: readonly ChangedStep[]): void {
    this.#save(resetMachines(this.source.planText ?? "", steps));
  }

  /** Confirms the runbook's text as it stands. Call it only if no question needs an answer. */
  accept(): void {
    this.#save(acceptPlan(this.source.planText ?? "", this.planOf()));
  }

  /** The machine of a cluster of one, or the workstation if the members are pods. */
  #onlyMachine(): string | undefined {
    if (this.#drill === null || this.#env === null) return undefined;
    if (!hasFeature(this.#drill.platform, "machines")) return WORKSTATION_ROLE;

    // An application is as likely to be restored from the workstation as from the node.
    const [node, secondNode] = this.#env.nodes;
    return secondNode === undefined && this.#drill.application === undefined ? node : undefined;
  }

  #withPlan(planText: string): RunbookSource {
    return { ...this.source, ...parsePlan(this.source.planFile, planText) };
  }

  #save(planText: string): void {
    this.source = this.#withPlan(planText);
    this.#project.write(this.source.planFile, planText);
  }
}

/** The text of a plan that only names its schema and its runbook, which is in the same directory. */
export function emptyPlanFor(runbook: string, planFile: string, project: Project): string {
  const comment = schemaComment("plan", dirname(resolve(project.cwd, planFile)));
  return `#${comment}\n\n${stringify({ runbook: basename(runbook) })}`;
}

/** The questions that `--accept` does not settle. */
export function openQuestionsOf({ questions }: Plan): readonly Question[] {
  return questions.filter(({ topic }) => topic !== "review");
}

export function needsAnswers(plan: Plan): boolean {
  return openQuestionsOf(plan).length > 0;
}

/** Loads a runbook and its plan, given the path of either. Downloads a runbook from the web if necessary. */
export async function loadRunbookSource(file: string, project: Project): Promise<RunbookSource> {
  const nameOf = (path: string): string => project.nameOf(path);
  const load = (path: string): string => project.read(path);

  try {
    return withinLimits(file, () => readSource(resolve(project.cwd, file), nameOf, load));
  } catch (error) {
    if (!(error instanceof NotCachedError)) throw error;
    await download(error.address);
    return loadRunbookSource(file, project);
  }
}
