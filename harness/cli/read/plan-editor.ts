import { basename, dirname, resolve } from "node:path";
import { schemaComment } from "../../core/index.ts";
import { drillPlan, type Drill } from "../../drill/phases/index.ts";
import { acceptPlan, draftPlan, followTextChanges, type DraftChoices } from "../../runbook/draft/index.ts";
import { parsePlan, resolvePlan, type Plan, type RunbookSource, type RunEnv } from "../../runbook/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import type { Project } from "./project.ts";

/** A runbook, whose plan is drafted, answered and confirmed. */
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

  planOf(source: RunbookSource = this.source): Plan {
    return withinLimits(source.file, () =>
      this.#drill && this.#env ? drillPlan(this.#drill, source, this.#env) : resolvePlan(source, null),
    );
  }

  /** Returns the plan's text with what it lacks. */
  draft(choices?: DraftChoices): string {
    const { file, planFile } = this.source;
    const planText = withinLimits(file, () =>
      draftPlan(this.source, basename(file), this.#env, (source) => this.planOf(source), choices),
    );

    if (this.source.plan.steps !== undefined) return planText;

    const comment = `#${schemaComment("plan", dirname(resolve(this.#project.cwd, planFile)))}\n`;
    return planText.includes(comment) ? planText : comment + planText;
  }

  /** Goes on with this plan, without writing it. */
  preview(planText: string): void {
    this.source = { ...this.source, ...parsePlan(this.source.planFile, planText) };
  }

  save(planText: string): void {
    this.preview(planText);
    this.#project.write(this.source.planFile, planText);
  }

  /** Adapts the plan to the changed text, unless that leaves a question open. */
  followTextChanges(committed: RunbookSource | null): void {
    const { file, planFile } = this.source;
    const planText = withinLimits(file, () => followTextChanges(this.source, committed));

    const adapted = { ...this.source, ...parsePlan(planFile, planText) };
    if (!needsAnswers(this.planOf(adapted))) this.source = adapted;
  }

  /** Confirms the text, unless a question needs an answer first. @returns the plan as it was before, if it did. */
  accept(): Plan | undefined {
    const plan = this.planOf();
    if (this.source.planText === null || needsAnswers(plan)) return undefined;

    this.save(acceptPlan(this.source.planText, plan));
    return plan;
  }
}

export function needsAnswers({ questions }: Plan): boolean {
  return questions.some(({ topic }) => topic !== "review");
}
