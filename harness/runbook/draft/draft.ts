/** Writes guesses and questions into a plan. Keeps its answers and comments. */
import { Document, isAlias, isMap, isSeq, parseDocument, visit, type YAMLSeq } from "yaml";
import { parsePlan, UNANSWERED, type Entry, type PlanPath, type RunbookSource } from "../plan-file.ts";
import { followedPassages, SAME_SHELL, type Plan, type Question } from "../plan.ts";
import { passagesOf, type Passage } from "../passages.ts";
import { machineNames, OWN_VARIABLE, type RunEnv } from "../values.ts";
import { chooseSections, COPIES_DATA, guessEntries, quoteOf } from "./entries.ts";
import { suggestMachine } from "./machines.ts";

/** Common values of runbooks, each with what stands for it on a drill's machines. */
const SUGGESTED_VALUES = [
  [/^http:\/\/$/, "https://"],
  [/^\.\w/, ""],
  [/^\W*(?:priv(?:ate)?|ssh)[_-]?key\W*$/i, "/root/.ssh/id_ed25519"],
  [/^\/.*\bca\.(?:crt|pem)$/, "/etc/etcd/pki/ca.crt"],
  [/^\/.*key(?:\.pem)?$/, "/etc/etcd/pki/client.key"],
  [/^\/.*\.(?:crt|pem)$/, "/etc/etcd/pki/client.crt"],
  [/^\W*(?:\w+[_-])?(?:member[_-]?id|id)\W*$/i, "$FAILED_MEMBER_ID"],
  [/^\W*(?:own[_-])?peer[_-]?url\W*$/i, "$PEER_URL"],
  [/^\W*(?:(?:node|host|member)[_-]?name|host)\W*$/i, "$NODE_NAME"],
  [/^\W*(?:node|host|member)[_-]?(?:ip|address)\W*$/i, "$NODE_ADDRESS"],
] as const;

/** An answer can raise a new question, such as one about a value's host. */
const MAX_ROUNDS = 4;

/**
 * Drafts a new plan, or adds what an existing one lacks.
 * @param runbook the runbook's path, relative to the plan.
 * @returns the plan's text.
 */
export function draftPlan(
  source: RunbookSource,
  runbook: string,
  env: RunEnv | null,
  planOf: (source: RunbookSource) => Plan,
): string {
  const document = source.planText === null ? newPlan(source, runbook, env) : parse(source.planText);
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const current = { ...source, ...parsePlan(source.planFile, format(document)) };
    const passages = followedPassages(current);
    const draft = { document, source: current, env, passages, guesses: guessEntries(passages) };
    addMachines(draft);
    const { questions } = planOf({ ...source, ...parsePlan(source.planFile, format(document)) });
    // Insert entries from the end, so that the places of the others hold.
    const [inserts, others] = [true, false].map((isEntry) =>
      questions.filter(({ about }) => (about === "block" || about === "command") === isEntry),
    );
    const byPlace = inserts?.toReversed().toSorted((a, b) => Number(b.after?.[1] ?? -1) - Number(a.after?.[1] ?? -1));
    for (const question of [...(byPlace ?? []), ...(others ?? [])]) answer(question, draft);
    // Where the drill does not list its files, nothing asks for the backup.
    const code = passages.flatMap(({ kind, text }) => (kind === "code" ? text : [])).join("\n");
    if (
      source.planText === null &&
      env?.files === undefined &&
      /snapshot restore/.test(code) &&
      !COPIES_DATA.test(code)
    )
      answer({ about: "backup", line: 1, message: "", subject: code }, draft);
    if (format(document) === current.planText) break;
  }
  return format(document);
}

/** Returns the plan's text with the digests of the prose as it stands. */
export function acceptPlan(planText: string, { digests }: Plan): string {
  const document = parse(planText);
  document.set("reviewed", document.createNode(digests));
  return format(document);
}

/** Asks for each machine, each value and each `?` that is not in `asked` yet. @returns the plan's text. */
export async function answerQuestions(
  source: RunbookSource,
  { questions }: Plan,
  asked: Set<string>,
  ask: (question: string, suggestion: string) => Promise<string>,
): Promise<string> {
  const document = parse(source.planText ?? "");
  const { machines = {}, values = {} } = source.plan;
  const all = [
    ...Object.keys(machines).map((key) => ({
      line: ["machines", key],
      message: `Which machine is meant by "${key}"?`,
    })),
    ...Object.keys(values).map((key) => ({ line: ["values", key], message: `What stands for ${key} in the drill?` })),
    ...questions.filter(({ about }) => about === "answer"),
  ];
  for (const { line: path, message } of all) {
    if (typeof path === "number" || asked.has(message)) continue;
    asked.add(message);
    const suggestion = String(document.getIn(path));
    const reply = (
      await ask(
        message.replace(/Or give "skip".*/, "Or type skip: REASON."),
        suggestion === UNANSWERED ? "" : suggestion,
      )
    ).trim();
    const [, reason] = /^skip: *(.+)/.exec(reply) ?? [];
    if (reason !== undefined && path.length === 3) {
      for (const field of ["on", "run"]) document.deleteIn([...path.slice(0, 2), field]);
      document.setIn([...path.slice(0, 2), "skip"], reason);
    } else if (reply !== "") document.setIn(path, document.createNode(reply));
  }
  return format(document);
}

function parse(planText: string): Document {
  const document: Document = parseDocument(planText, { schema: "failsafe" });

  // Nothing can be added to a field that is an alias, so it gets a copy.
  for (const field of ORDER) {
    if (isAlias(document.get(field)))
      document.set(field, document.createNode((document.toJS() as Record<string, unknown>)[field]));
  }
  return document;
}

const ORDER = ["runbook", "machines", "values", "variables", "before", "steps", "skip", "promises", "reviewed"];

function format(document: Document): string {
  const { contents } = document;
  // An anchor must stay above its aliases.
  if (isMap(contents) && !hasAlias(document)) {
    contents.items.sort((a, b) => ORDER.indexOf(String(a.key)) - ORDER.indexOf(String(b.key)));
  }
  return document.toString({ lineWidth: 0 });
}

function hasAlias(document: Document): boolean {
  let isFound = false;
  visit(document, {
    Alias: () => {
      isFound = true;
    },
  });
  return isFound;
}

function newPlan(source: RunbookSource, runbook: string, env: RunEnv | null): Document {
  const { backup, skip } = chooseSections(passagesOf(source.text, source.file), env);
  const guesses = [...guessEntries(followedPassages({ ...source, plan: { runbook, skip } }))];
  const [before = [], steps = []] = [true, false].map((isBackup) =>
    guesses.flatMap(([{ headings }, entries]) => (headings.includes(backup ?? "\n") === isBackup ? entries : [])),
  );
  const blocks = before.filter(({ block, skip: reason }) => block !== undefined && reason === undefined);
  const copyingEntries = new Set(
    guesses.flatMap(([passage, entries]) => (COPIES_DATA.test(passage.text) ? entries : [])),
  );
  // A mark that stands too early would excuse the loss of writes from before the backup.
  const backupEntry = blocks.find((entry) => copyingEntries.has(entry)) ?? blocks[0];
  const first = before.findIndex((entry) => entry === backupEntry);
  const document = new Document({
    runbook,
    ...(first >= 0 && { before: before.with(first, { ...before[first], backup: true }) }),
    steps: first < 0 ? [...before, ...steps] : steps,
    ...(Object.keys(skip).length > 0 && { skip }),
  });
  visit(document, { Map: (key, map) => void (map.flow = typeof key === "number") });
  document.commentBefore = [
    ` A draft. Check each line, replace each "${UNANSWERED}", then confirm it with \`drillbook read --accept\`.`,
    ...(env === null ? [] : [` Machines: ${machineNames(env, "recovery").join(", ")}.`]),
    " Values may use a machine's _NAME, _ADDRESS, _CLIENT_URL, _PEER_URL and _MEMBER_ID, e.g. $N1_ADDRESS,",
    " and those of the machine at hand: $NODE_NAME, $NODE_ADDRESS, $CLIENT_URL, $PEER_URL.",
  ].join("\n");
  return parse(format(document));
}

interface Draft {
  readonly document: Document;
  readonly source: RunbookSource;
  readonly env: RunEnv | null;
  readonly passages: readonly Passage[];
  readonly guesses: ReadonlyMap<Passage, readonly Entry[]>;
}

/** Adds each word of an `on` that is not a machine of the drill. */
function addMachines(draft: Draft): void {
  const { env, source } = draft;
  const { before = [], machines = {}, steps = [] } = source.plan;
  const known = new Set([
    SAME_SHELL,
    UNANSWERED,
    "workstation",
    "each member",
    ...(env === null ? [] : machineNames(env, "recovery")),
  ]);
  const guessed = new Set([...draft.guesses.values()].flat().map(({ on }) => on));
  for (const { on = UNANSWERED } of [...before, ...steps].filter((entry) => guessed.has(entry.on)))
    for (const words of on in machines ? [] : on.split(/,\s*/)) if (!known.has(words)) addMachine(words, draft);
}

function addMachine(words: string, { document, env, source }: Draft): void {
  setNew(
    document,
    ["machines", words],
    suggestMachine(words, source.text, source.plan.machines ?? {}, env) ?? UNANSWERED,
  );
}

function setNew(document: Document, path: PlanPath, value: string): void {
  if (!document.hasIn(path)) document.setIn(path, value);
}

function insert(document: Document, [list = "steps", index = -1]: PlanPath, items: readonly (Entry | string)[]): void {
  if (!isSeq(document.get(list))) document.set(list, document.createNode([], { flow: list === "variables" }));
  // The plan's schema has only strings.
  const flagAsText = (_key: unknown, value: unknown): unknown => (value === true ? "true" : value);
  const nodes = items.map((item) => document.createNode(item, flagAsText, { flow: true }));
  const sequence = document.get(list) as YAMLSeq;
  sequence.flow = list === "variables";
  sequence.items.splice(Number(index) + 1, 0, ...nodes);
}

function answer({ about, after = [], line, message, subject = "" }: Question, draft: Draft): void {
  const { document, env, guesses, passages, source } = draft;
  const block = passages.findLast((passage) => passage.kind === "code" && passage.line <= Number(line));
  if (about === "machine") addMachine(subject, draft);
  else if (about === "rpo") setNew(document, ["promises", "rpo"], "1h");
  else if (about === "block" && block !== undefined) insert(document, after, guesses.get(block) ?? []);
  else if (about === "variable" && subject.endsWith("*")) insert(document, ["variables"], [subject]);
  else if (about === "value" || about === "variable") {
    const own = message.includes("Only root") ? "root" : message.includes("keep their data") ? env?.dataDir : undefined;
    const suggestion = own ?? SUGGESTED_VALUES.find(([key]) => key.test(subject))?.[1];
    // Whether a real shell has such a variable, only a person knows.
    const isUnknown =
      OWN_VARIABLE.test(subject) ||
      // `member add` usually runs on one machine and names another.
      (OWN_VARIABLE.test(suggestion?.slice(1) ?? "") &&
        block?.commands.some(({ text }) => text.includes("member add") && text.includes(subject)) === true) ||
      (suggestion === "$FAILED_MEMBER_ID" && env?.roles.recovery.includes("failed") === false);
    if (own === "root" && source.text.includes(`/home/${subject}`))
      setNew(document, ["values", `/home/${subject}`], "/root");
    setNew(document, ["values", subject], isUnknown ? UNANSWERED : (suggestion ?? UNANSWERED));
  } else if (about === "command") {
    const command = block?.commands.find((candidate) => candidate.line === line);
    const quote = block && command && quoteOf(command, block.commands);
    const isThere =
      quote !== undefined &&
      (document.toJS() as Record<string, Entry[]>)[after[0] ?? ""]
        ?.slice(Number(after[1]) + 1)
        .find((entry) => entry.command === undefined || entry.command === quote)?.command === quote;
    if (quote !== undefined && !isThere) insert(document, after, [{ command: quote, run: UNANSWERED }]);
  } else if (about === "backup" && !document.has("before")) {
    const restores = [...guesses].filter(([{ text }]) => text.includes("snapshot restore"));
    const path = /snapshot restore\s+(?:\\\s+)?([\w./-]+\w)(?:\s|$)/.exec(subject || source.text)?.[1] ?? "-";
    const machines = new Set(restores.flatMap(([, entries]) => entries.flatMap(({ on }) => on ?? [])));
    const on = machines.has(SAME_SHELL) || machines.size === 0 ? UNANSWERED : [...machines].join(", ");
    insert(document, ["before"], [{ snapshot: path.startsWith("-") ? UNANSWERED : path, on }]);
  }
}
