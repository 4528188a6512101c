/** Writes what a person answers or confirms into a plan. */
import type { Document } from "yaml";
import { describeDiagnostic } from "../../core/index.ts";
import { UNANSWERED, type PlanFile, type PlanPath, type RunbookSource } from "../plan/plan-file.ts";
import type { Plan } from "../plan/plan.ts";
import { hasQuote } from "../markdown/passages.ts";
import { ask, placeIn, type Question } from "../plan/question.ts";
import { unansweredLeavesIn } from "../plan/leave.ts";
import { askForMachine } from "../plan/resolve.ts";
import { machineNames, type RunEnv } from "../plan/values.ts";
import { formatPlan, parsePlanDocument } from "./document.ts";

/** Asks a person, whose reply starts as the suggestion. `choices` are the usual replies. */
export type Ask = (question: string, suggestion: string, choices: readonly string[]) => Promise<string>;

const FLAG_BY_REPLY = new Map([
  ["yes", "true"],
  ["no", "false"],
]);

/** Returns the plan's text with the digests of the prose as it stands. */
export function acceptPlan(planText: string, { digests }: Plan): string {
  const document = parsePlanDocument(planText);
  document.set("reviewed", document.createNode(digests));
  return formatPlan(document);
}

/** Asks a person for each machine, each value and each `?` of a plan, and for nothing twice. */
export class Questioner {
  readonly #ask: Ask;
  readonly #env: RunEnv | null;
  readonly #earlierPlan: PlanFile;
  readonly #replies = new Map<string, string>();

  /** @param earlierPlan the plan before the draft, whose answers stand. */
  constructor(askPerson: Ask, env: RunEnv | null, earlierPlan: PlanFile) {
    this.#ask = askPerson;
    this.#env = env;
    this.#earlierPlan = earlierPlan;
  }

  get askedCount(): number {
    return this.#replies.size;
  }

  /** @returns the plan's text with the replies. */
  async answer(source: RunbookSource, plan: Plan): Promise<string> {
    const document = parsePlanDocument(source.planText ?? "");
    const questions = [
      ...this.#newNames("machines", source).map((name) =>
        askForMachine(name, placeIn(source, ["machines", name]), plan.rows),
      ),
      ...this.#newNames("values", source).map((name) =>
        ask("unanswered-value", placeIn(source, ["values", name]), { name }),
      ),
      ...plan.questions.filter(({ path }) => path !== undefined && document.getIn(path) === UNANSWERED),
    ];

    for (const question of questions) {
      const { path, rule } = question;
      if (path === undefined) continue;

      const key = keyOf(question);
      const isAsked = this.#replies.has(key);
      // Two entries may quote the same words, and need different answers.
      if (isAsked && rule !== "unanswered-value") continue;

      const reply = this.#replies.get(key) ?? (await this.#replyTo(question, String(document.getIn(path)), plan));
      this.#replies.set(key, reply);

      const paths = rule === "unanswered-may-fail" ? unansweredLeavesIn(source.plan) : [path];
      for (const place of paths) writeReply(document, place, reply);
    }
    return formatPlan(document);
  }

  /** The draft's suggestions, which she is to confirm, and what is open. */
  #newNames(list: "machines" | "values", { plan }: RunbookSource): readonly string[] {
    return Object.keys(plan[list] ?? {}).filter(
      (name) => (this.#earlierPlan[list]?.[name] ?? UNANSWERED) === UNANSWERED,
    );
  }

  async #replyTo(question: Question, current: string, plan: Plan): Promise<string> {
    if (question.rule === "unanswered-may-fail") {
      const reply = await this.#ask(question.message, "", [...FLAG_BY_REPLY.keys()]);
      return FLAG_BY_REPLY.get(reply.trim()) ?? "";
    }

    const env = this.#env;
    const choices = question.rule === "unanswered-machine" && env !== null ? machineNames(env, "recovery") : [];
    const reply = await this.#ask(promptFor(question, plan), current === UNANSWERED ? "" : current, choices);
    return reply.trim();
  }
}

/** An entry's place changes when the draft inserts another above it, so a question is known by its subject. */
function keyOf({ rule, subject = "" }: Question): string {
  // `<node-ip>` and `<NODE_IP>` are the same placeholder.
  const name = subject.startsWith("<") ? subject.toLowerCase().replaceAll(/[ _]/g, "-") : subject;
  return `${rule} ${name}`;
}

function promptFor(question: Question, { questions }: Plan): string {
  if (question.rule !== "unanswered-run") return describeDiagnostic(question);

  const reasons = questions.filter(
    (other) => other.topic === "command" && hasQuote(other.subject ?? "", question.subject ?? ""),
  );
  const sentences = [...reasons, question].map(({ message }) => message);
  return `${sentences.join(" ")} Or type skip: REASON.`;
}

function writeReply(document: Document, path: PlanPath, reply: string): void {
  const skipReason = /^skip: *(.+)/.exec(reply)?.[1];
  const isFieldOfEntry = path.length === 3;

  if (skipReason !== undefined && isFieldOfEntry) {
    const entry = path.slice(0, 2);
    document.deleteIn([...entry, "on"]);
    document.deleteIn([...entry, "run"]);
    document.setIn([...entry, "skip"], skipReason);
  } else if (reply !== "") {
    document.setIn(path, document.createNode(reply));
  }
}
