/** Walks a script in execution order, into its branches and the functions that it calls. */
import { forEachChild, type SyntaxNode } from "unbash";
import { wordsOf, type Words } from "./calls.ts";
import { parseCommand, syntaxNodes } from "./split.ts";

/** A part of the script that may run. */
export interface Reached {
  readonly node: SyntaxNode;
  /** The nodes around it, outermost first. Those of a function's body include its call. */
  readonly parents: readonly SyntaxNode[];
  /** Where its command begins in the script. */
  readonly offset: number;
  /** Whether it runs whenever the script gets to its end. */
  readonly isCertain: boolean;
}

const BUILTINS = new Set(
  `. : [ alias bg break builtin caller cd compgen continue declare dirs disown echo eval exit export false fg getopts
  hash history jobs kill let local logout mapfile popd printf pushd pwd read readarray readonly return set shift shopt
  source test times trap true type typeset ulimit umask unalias unset wait`.split(/\s+/),
);

export function isBuiltin(name: string): boolean {
  return BUILTINS.has(name);
}

/** Lists the parts of a script in the order of their first use. A function that nothing calls is left out. */
export function reachedIn(script: string): readonly Reached[] {
  return execute(parseCommand(script), functionsIn(script), true);
}

/** Lists the parts of the functions that `reached` leaves out. A trap or a variable may still call them. */
export function unreachedIn(script: string, reached: readonly Reached[]): readonly Reached[] {
  const calledNames = new Set(reached.map(({ node }) => programOf(node)));
  const uncalled = [...functionsIn(script)].filter(([name]) => !calledNames.has(name));
  return uncalled.flatMap(([, body]) => execute(body, new Map(), false));
}

function execute(
  root: SyntaxNode,
  functions: ReadonlyMap<string, SyntaxNode>,
  isRootCertain: boolean,
): readonly Reached[] {
  const enteredFunctions = new Set<string>();
  const reached: Reached[] = [];

  const visit = (part: Reached, isInCommand: boolean): void => {
    const { node } = part;
    if (node.type === "Function") return;
    reached.push(part);
    const parents = [...part.parents, node];

    // Inside backticks, positions are relative to the enclosed text.
    const keepsOffset = isInCommand || node.type === "Command" || node.type === "CommandExpansion";
    forEachChild(node, (child) => {
      const offset = keepsOffset ? part.offset : child.pos;
      const isCertain = part.isCertain && alwaysRuns(child, node);
      visit({ node: child, parents, offset, isCertain }, keepsOffset);
    });

    const name = programOf(node);
    const body = functions.get(name);
    const key = `${name} ${part.isCertain}`;
    if (body === undefined || enteredFunctions.has(key)) return;

    enteredFunctions.add(key);
    visit({ ...part, node: body, parents, offset: body.pos }, false);
  };

  visit({ node: root, parents: [], offset: root.pos, isCertain: isRootCertain }, false);
  return reached;
}

/** The bodies of the functions that a script defines, by name. */
export function functionsIn(script: string): ReadonlyMap<string, SyntaxNode> {
  const functions = syntaxNodes(script).filter((node) => node.type === "Function");
  return new Map(functions.map(({ body, name }) => [name.value, body]));
}

function programOf(node: SyntaxNode): string {
  return node.type === "Command" ? (node.name?.value ?? "") : "";
}

function alwaysRuns(child: SyntaxNode, parent: SyntaxNode): boolean {
  switch (parent.type) {
    case "If":
    case "While":
      return child === parent.clause;
    case "Case":
      return child === parent.word;
    case "Default":
      return false;
    case "AndOr": {
      const index = parent.commands.findIndex((command) => command === child);
      const followsCondition = parent.commands.slice(0, index).some(isTest);
      return !followsCondition && !parent.operators.slice(0, index).includes("||");
    }
    default:
      return true;
  }
}

function isTest(node: SyntaxNode): boolean {
  if (node.type === "TestCommand" || node.type === "ArithmeticCommand") return true;
  return ["[", "test", "grep"].includes(programOf(node)) || lookedUpBy(node).length > 0;
}

/** The programs whose presence a command tests. */
export function lookedUpBy(node: SyntaxNode): Words {
  if (node.type !== "Command") return [];

  const [program = "", ...args] = wordsOf(node);
  const isLookUp = ["which", "type", "hash"].includes(program) || (program === "command" && args[0] === "-v");
  return isLookUp ? args : [];
}
