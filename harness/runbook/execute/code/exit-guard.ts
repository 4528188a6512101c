/** Finds the condition that has led a script to an `exit`. */
import type { SyntaxNode } from "unbash";
import type { StepEntry } from "../../../ledger/index.ts";
import { syntaxNodes } from "../../commands/split.ts";
import { linesOf } from "../../code/outline.ts";

type ExitGuard = NonNullable<StepEntry["exitGuard"]>;

/** A part of a script that runs or not, depending on the exit code of `condition`. */
interface Branch {
  readonly condition: SyntaxNode;
  readonly body: SyntaxNode;
  /** Set for the `then` of `if ! command`. */
  readonly isNegated?: boolean;
}

/**
 * The condition of the innermost branch that holds one of these lines. For `if tool; then ...; else exit 1; fi`, it has
 * the line of `tool`.
 * @param lines the line of the `exit`, and then those of the calls that led there.
 */
export function exitGuardOf(script: string, lines: readonly number[]): ExitGuard | undefined {
  const nodes = syntaxNodes(script);
  const branches = nodes.flatMap(branchesOf);

  const holds = ({ body }: Branch, line: number): boolean => {
    const span = linesOf(script, body);
    return span.line <= line && line <= span.lastLine;
  };
  const [branch] = lines.flatMap((line) => branches.findLast((candidate) => holds(candidate, line)) ?? []);
  if (branch === undefined) return undefined;

  const { condition, isNegated } = branch;
  const { lastLine, line, text } = linesOf(script, condition);

  // `if [ $? -ne 0 ]` tests the statement before it.
  const tested = text.includes("$?") ? statementBefore(condition, nodes) : undefined;
  if (tested !== undefined) return { line: linesOf(script, tested).line, lastLine };

  return { line, lastLine, ...(isNegated && { isNegated }) };
}

function branchesOf(node: SyntaxNode): readonly Branch[] {
  if (node.type === "AndOr") {
    return node.commands.slice(1).flatMap((body, index) => {
      const condition = node.commands[index];
      return condition === undefined ? [] : [{ condition, body }];
    });
  }
  if (node.type !== "If") return [];

  const tests = [node, ...node.elif];
  const branches = tests.map(({ clause, then }) => ({ condition: clause, body: then, isNegated: isNegation(clause) }));
  const lastCondition = tests.at(-1)?.clause ?? node.clause;
  return node.else === undefined ? branches : [...branches, { condition: lastCondition, body: node.else }];
}

function isNegation({ commands }: Extract<SyntaxNode, { type: "CompoundList" }>): boolean {
  const command = commands.at(-1)?.command;
  return command?.type === "Pipeline" && command.prefixes.some(({ type }) => type === "Negation");
}

function statementBefore({ pos }: SyntaxNode, nodes: readonly SyntaxNode[]): SyntaxNode | undefined {
  return nodes.findLast((node) => node.type === "Statement" && node.end <= pos);
}
