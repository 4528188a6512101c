/** Refuses a malformed playbook by its text alone. Ansible finds the other mistakes, on the workstation. */
import { isAlias, isMap, isNode, isScalar, isSeq, visit, type Document, type ErrorCode } from "yaml";
import { badInput, refuseDeepYaml } from "../../core/index.ts";
import { lineAt } from "../commands/split.ts";
import { parseAnsibleYaml } from "./ansible-yaml.ts";

/** A source location where the file is not a valid playbook. It is thrown, since nothing else can be checked then. */
interface ParseError {
  readonly offset: number;
  readonly message: string;
}

/** Errors in YAML 1.2 that Ansible's parser, libyaml, may accept. */
const TOLERATED_ERRORS = new Set<ErrorCode>(["DUPLICATE_KEY", "TAG_RESOLVE_FAILED"]);
const TASK_LISTS = ["pre_tasks", "tasks", "post_tasks", "handlers", "block", "rescue", "always"];

/** @throws DrillError `usage`, with the line of the first problem. */
export function parsePlaybook(file: string, source: string): ReturnType<typeof parseAnsibleYaml> {
  refuseDeepYaml(file, source);

  const { document, text } = parseAnsibleYaml(source);
  const problem = firstProblem(document, text);
  if (problem === undefined) return { document, text };

  throw badInput(`${file}:${lineAt(text, problem.offset)}: ${problem.message}`);
}

function firstProblem(document: Document, text: string): ParseError | undefined {
  // libyaml also needs no space between a quote and a comment.
  const error = document.errors.find(({ code, pos }) => !TOLERATED_ERRORS.has(code) && text[pos[0]] !== "#");
  if (error === undefined) return nestedKeyProblem(document) ?? listProblems(document.contents)[0];

  const offset = Math.min(error.pos[0], text.trimEnd().length);
  return { offset, message: `${error.message}. Check the line's indentation and quotes.` };
}

/** Ansible refuses a key that is a map, as in an unquoted `{{ name }}`. Each level doubles the time to convert it. */
function nestedKeyProblem(document: Document): ParseError | undefined {
  let problem: ParseError | undefined;

  visit(document, {
    Collection: (key, node) => {
      if (key === "key") problem ??= problemAt(node, "YAML reads a list or a map as a key. Put it in quotes.");
    },
  });
  return problem;
}

/** Checks a list of plays or tasks. */
function listProblems(list: unknown): readonly ParseError[] {
  if (isEmpty(list) || isAlias(list)) return [];
  if (!isSeq(list)) return [problemAt(list, 'Expected a list of tasks. Begin each with "- ".')];

  return list.items.flatMap((item) => {
    if (isEmpty(item) || isAlias(item)) return [];
    if (!isMap(item)) return problemAt(item, 'Expected a play or a task. Write it as "key: value".');

    const inTasks = TASK_LISTS.flatMap((key) => listProblems(item.get(key, true)));
    return [...promptProblems(item.get("vars_prompt", true)), ...inTasks];
  });
}

function promptProblems(prompts: unknown): readonly ParseError[] {
  if (isEmpty(prompts)) return [];

  const items = isSeq(prompts) ? prompts.items : [prompts];
  const mayHaveName = (item: unknown): boolean =>
    isAlias(item) || (isMap(item) && (item.has("name") || item.has("<<")));
  return items
    .filter((item) => !mayHaveName(item))
    .map((item) => problemAt(item, 'This item of "vars_prompt" has no "name". Give it one, or remove it.'));
}

function isEmpty(node: unknown): boolean {
  return !isNode(node) || (isScalar(node) && node.value === null);
}

function problemAt(node: unknown, message: string): ParseError {
  const range = isNode(node) ? node.range : undefined;
  return { offset: range?.[0] ?? 0, message };
}
