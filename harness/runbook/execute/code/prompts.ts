import { redact, SECRET_MAX_CHARACTERS } from "../../../core/index.ts";
import { optionsOwnerOf, type Code } from "../../code/code.ts";
import type { Step, StepLog } from "./step-log.ts";

/** How long a prompt may wait. A reply that the drill has is typed long before. */
const UNANSWERED_AFTER_MS = 3000;
/** Ansible discards what was typed before it has set up the terminal. */
const TYPE_AFTER_MS = 100;

/** Watches a terminal as an operator would, and types the drill's `answers`. A prompt without one stops the runbook. */
export class ScriptPrompts implements Disposable {
  readonly #answers: Readonly<Record<string, string>>;
  readonly #owner: string;
  readonly #log: StepLog;
  readonly #type: (text: string) => void;
  readonly #timers = new DisposableStack();
  readonly #unanswered = new AbortController();
  /** Aborts when the code waits for a reply that the drill does not have. */
  readonly signal: AbortSignal = this.#unanswered.signal;
  /** What was printed since the last reply. */
  #screen = "";
  #unansweredTimer: NodeJS.Timeout | undefined;

  constructor(code: Pick<Code, "answers" | "isInstaller">, log: StepLog, type: (text: string) => void) {
    this.#answers = code.answers ?? {};
    this.#owner = optionsOwnerOf(code);
    this.#log = log;
    this.#type = type;
  }

  see(output: string): void {
    this.#screen = (this.#screen + output).slice(-SECRET_MAX_CHARACTERS);
    const prompt = Object.keys(this.#answers).find((words) => this.#screen.includes(words));
    if (prompt === undefined) return;

    this.#screen = "";
    this.#timers.use(setTimeout(() => this.#type(`${this.#answers[prompt]}\n`), TYPE_AFTER_MS));
  }

  /** Reports the step, if any, unless `stopWaiting` follows soon. */
  expectReply(step: Step | undefined): void {
    if (step === undefined) return;
    this.#unansweredTimer = this.#timers.use(setTimeout(() => this.#reportUnanswered(step), UNANSWERED_AFTER_MS));
  }

  stopWaiting(): void {
    clearTimeout(this.#unansweredTimer);
  }

  /** Reports the running step if the output ends as a prompt does. */
  reportOpenPrompt(): void {
    const step = this.#log.running.at(-1);
    if (step !== undefined && /[?:\]>] ?$/.test(this.#screen)) this.#reportUnanswered(step);
  }

  [Symbol.dispose](): void {
    this.#timers.dispose();
  }

  #reportUnanswered(step: Step): void {
    const lines = redact(this.#screen).slice(-1000).trim().split("\n");
    const prompt = this.#log.hidesOutput ? "a prompt" : `"${lines.at(-1)}"`;
    step.hint = `The step waited for a reply to ${prompt}. Add one to ${this.#owner} "answers".`;
    this.#unanswered.abort();
  }
}
