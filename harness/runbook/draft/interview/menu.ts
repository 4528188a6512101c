/** A question about a plan, as the user sees it in a terminal. Each answer is an edit of the plan. */
import type { Document } from "yaml";
import type { RunbookSource } from "../../plan/plan-file.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunEnv } from "../../plan/values.ts";

export interface Menu {
  readonly question: string;
  readonly options: readonly Option[];
}

export type Edit = (document: Document) => void;

export type Option = { readonly label: string } & (
  | { readonly edit: Edit }
  | { readonly prompt: string; readonly editFor: (reply: string) => Edit }
  | { readonly submenu: () => Menu }
);

export interface PlanState {
  readonly source: RunbookSource;
  readonly plan: Plan;
}

export interface MenuContext extends PlanState {
  readonly env: RunEnv;
  /** @throws DrillError `usage` if the edited plan is malformed. */
  readonly resolve: (document: Document) => PlanState;
}

/** The label of the answer that skips something, and the reason that the plan gives for it. */
export const NOT_A_STEP = "not a step";
