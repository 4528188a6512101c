/**
 * Parses code fence attributes: ` ```sh step=restore on=survivor timeout=60s effect=none when=before if=target:cleared
 * `. Unknown attributes are errors, so that a typo cannot silently disable a step.
 */
import { parseDurationMs } from "../core/index.ts";
import type { StepCondition } from "../ledger/index.ts";
import { WORKSTATION_ROLE, type RunbookProblemCode, type RunbookStep } from "./runbook.ts";

/** The default step timeout. Typical runbook commands finish or time out much sooner (etcdctl after 5 s). */
export const DEFAULT_STEP_TIMEOUT_MS = 60_000;

/** The longest allowed step timeout: one day. Node's timers overflow at 24.8 days and then fire immediately. */
export const MAX_STEP_TIMEOUT_MS = 86_400_000;

/** The result of parsing a code fence's info string. */
export type ParsedFence =
  | { readonly kind: "prose" }
  | { readonly kind: "step"; readonly attributes: StepAttributes }
  | { readonly kind: "wrong"; readonly problems: readonly AttributeProblem[] };

export type StepAttributes = Pick<
  RunbookStep,
  "id" | "part" | "role" | "timeoutMs" | "mutates" | "namesCluster" | "onlyIf"
>;

export interface AttributeProblem {
  readonly code: RunbookProblemCode;
  readonly message: string;
}

const SHELL_LANGUAGES = new Set(["sh", "bash"]);
const KNOWN_ATTRIBUTES = ["step", "on", "timeout", "effect", "when", "names", "if"] as const;
const FENCE_SYNTAX_HELP =
  "```sh step=ID on=ROLE [timeout=60s] [effect=none] [when=before] [names=cluster] [if=CHOICE:VALUE[|VALUE]]";

/** Matches step ids and roles (`on=survivor`). It is strict, as ids become file names and roles variable names. */
const NAME = /^[a-z0-9](?:[a-z0-9-]{0,62}[a-z0-9])?$/;
const NAME_RULE_TEXT = "1 to 64 of a-z, 0-9 and -, not beginning or ending with -";

/** Parses a code fence's language and attributes, to decide whether its block is a step or only for reading. */
export function parseFence(language: string, attributeText: string): ParsedFence {
  const words = attributeText.split(/\s+/).filter((word) => word !== "");
  // If the fence names no language, Markdown parses the first attribute as the language.
  if (language.includes("=")) {
    return invalidFence("not-a-shell", `"${language}" stands where the language must be; write ${FENCE_SYNTAX_HELP}`);
  }
  if (words.length === 0) return { kind: "prose" };
  if (!SHELL_LANGUAGES.has(language)) {
    return invalidFence(
      "not-a-shell",
      `a block in "${language}" cannot be a step; write sh or bash, or remove "${attributeText.trim()}" if it is only for reading`,
    );
  }
  return parseStepAttributes(words);
}

function parseStepAttributes(words: readonly string[]): ParsedFence {
  const problems: AttributeProblem[] = [];
  const report = (code: RunbookProblemCode, message: string): void => void problems.push({ code, message });
  const values = new Map<string, string>();
  for (const word of words) {
    const [, name = "", value = ""] = /^([^=]+)=(.+)$/s.exec(word) ?? [];
    if (name === "") report("malformed-attribute", `"${word}" is not name=value; write ${FENCE_SYNTAX_HELP}`);
    else if (!KNOWN_ATTRIBUTES.some((attribute) => attribute === name)) {
      report("unknown-attribute", `unknown attribute "${name}"; known are ${KNOWN_ATTRIBUTES.join(", ")}`);
    } else if (values.has(name)) report("repeated-attribute", `"${name}" is given twice; keep one`);
    else values.set(name, value);
  }

  const id = values.get("step");
  // Report a missing `step=` only if nothing else is wrong, since an unknown attribute may be a typo for `step`.
  if (id === undefined && problems.length === 0) {
    report("missing-step", "the block has attributes but no step=ID, so it would not run; name it");
  }
  if (id !== undefined && !NAME.test(id)) report("bad-step-id", `"${id}" cannot name a step; use ${NAME_RULE_TEXT}`);

  const role = values.get("on");
  if (role === undefined) report("missing-on", "the step does not say where it runs; add on=ROLE or on=workstation");
  else if (!NAME.test(role)) report("bad-role", `"${role}" cannot name a role; use ${NAME_RULE_TEXT}`);

  const timeout = values.get("timeout");
  const timeoutMs = timeout === undefined ? DEFAULT_STEP_TIMEOUT_MS : parseDurationMs(timeout);
  if (!timeoutMs || timeoutMs > MAX_STEP_TIMEOUT_MS) {
    report("bad-timeout", `"${timeout}" is no time-out; write a number with a unit, at most a day, such as 60s or 5m`);
  }

  const effect = values.get("effect");
  if (effect !== undefined && effect !== "none") {
    report("bad-effect", `"${effect}" is no effect; write effect=none for a step that only looks, or leave it out`);
  }

  const when = values.get("when");
  if (when !== undefined && when !== "before") {
    report("bad-when", `"${when}" is no time for a step; write when=before for the preparation, or leave it out`);
  }

  const names = values.get("names");
  if (names !== undefined && names !== "cluster") {
    report("bad-names", `"${names}" is nothing that a step can name; write names=cluster, or leave it out`);
  } else if (names !== undefined && (role !== WORKSTATION_ROLE || when !== undefined)) {
    report(
      "bad-names",
      "only a step of the recovery on the workstation can name the cluster: no role is bound before it",
    );
  }

  const condition = values.get("if");
  const onlyIf = condition === undefined ? null : parseCondition(condition);
  if (onlyIf === undefined) {
    report(
      "bad-if",
      `"${condition}" is no choice; write if=CHOICE:VALUE or if=CHOICE:VALUE|VALUE, each with ${NAME_RULE_TEXT}`,
    );
  }

  if (
    problems.length > 0 ||
    onlyIf === undefined ||
    id === undefined ||
    role === undefined ||
    timeoutMs === undefined
  ) {
    return { kind: "wrong", problems };
  }
  return {
    kind: "step",
    attributes: {
      id,
      part: when === "before" ? "preparation" : "recovery",
      role,
      timeoutMs,
      mutates: effect !== "none",
      namesCluster: names !== undefined,
      onlyIf,
    },
  };
}

/** Parses `CHOICE:VALUE` or `CHOICE:A|B`. Returns undefined if invalid. */
function parseCondition(text: string): StepCondition | undefined {
  const [choice = "", valueList = "", ...rest] = text.split(":");
  const values = valueList.split("|");
  const isValid = NAME.test(choice) && values.every((value) => NAME.test(value)) && rest.length === 0;
  return isValid ? { choice, values } : undefined;
}

function invalidFence(code: RunbookProblemCode, message: string): ParsedFence {
  return { kind: "wrong", problems: [{ code, message }] };
}
