/** Parses a YAML file that the user wrote, and keeps the line of each value for messages. */
import {
  CST,
  isMap,
  isNode,
  isScalar,
  Lexer,
  LineCounter,
  parseDocument,
  Parser,
  visit,
  type Document,
  type Node,
} from "yaml";
import { z } from "zod";
import { messageOf } from "./error.ts";
import { badInput } from "./input.ts";
import { LIMITS } from "./limits.ts";
import { lineNumberAt } from "./text-file.ts";
import { typographyProblem, withTypographyProblem } from "./typography.ts";

/** A path in a YAML file, e.g. `["steps", 3, "on"]`. */
export type YamlPath = readonly PropertyKey[];

export interface YamlFile {
  /** All scalars are strings, so that 0700 and 3.10 stay as they are. */
  readonly value: unknown;
  /** The line of the value at `path`, or of the nearest one above it that exists. */
  readonly lineOf: (path: YamlPath) => number;
}

/** The schema of `true` and `false` in a `YamlFile`. */
export const YAML_BOOLEAN: z.ZodType<boolean> = z.preprocess(
  (value) => ({ true: true, false: false })[String(value)] ?? value,
  z.boolean(),
);

/**
 * @param file its name in messages.
 * @throws DrillError `usage` with the line of a syntax error.
 */
export function parseYaml(file: string, text: string): YamlFile {
  refuseDeepYaml(file, text);

  const lineCounter = new LineCounter();
  const document = parseDocument(text, { schema: "failsafe", lineCounter, prettyErrors: false, logLevel: "error" });
  const [error] = document.errors;
  if (error !== undefined) {
    // The parser may notice an indentation of no-break spaces only on another line.
    const indentationOffset = text.search(/^ *\u00a0/m);
    const { line } = lineCounter.linePos(indentationOffset === -1 ? error.pos[0] : indentationOffset);
    throw badInput(withTypographyProblem(`${file}:${line}: ${error.message}.`, text, line));
  }

  const lineOf = (path: YamlPath): number => {
    const node = keyAt(document, path) ?? document.getIn(path, true);
    if (isNode(node)) return lineCounter.linePos(node.range?.[0] ?? 0).line;
    return path.length === 0 ? 1 : lineOf(path.slice(0, -1));
  };

  return { value: valueOf(document, file, lineCounter), lineOf };
}

/** @throws DrillError `usage` if lists and maps are nested deeper than `LIMITS.nesting`. */
export function refuseDeepYaml(file: string, text: string): void {
  const parser = new Parser();

  for (const lexeme of new Lexer().lex(text)) {
    Array.from(parser.next(lexeme));

    const depth = parser.stack.filter((token) => CST.isCollection(token)).length;
    if (depth > LIMITS.nesting) {
      const line = lineNumberAt(text, parser.offset - 1);
      throw badInput(
        `${file}:${line}: Lists and maps are nested more than ${LIMITS.nesting} levels deep. Flatten them.`,
      );
    }
  }
}

/** A nested map starts on the line below its key. */
function keyAt(document: Document, path: YamlPath): unknown {
  const parent = document.getIn(path.slice(0, -1), true);
  if (!isMap(parent) || !isMap(document.getIn(path, true))) return undefined;

  return parent.items.find(({ key }) => isScalar(key) && key.value === path.at(-1))?.key;
}

/** @throws DrillError `usage` for what the YAML parser accepts, but what has no usable value. */
function valueOf(document: Document, file: string, lineCounter: LineCounter): unknown {
  const refuse = (node: Node | undefined, message: string): never => {
    throw badInput(`${file}:${lineCounter.linePos(node?.range?.[0] ?? 0).line}: ${message}`);
  };

  const anchors = new Set<string | undefined>();
  let lastAlias: Node | undefined;
  visit(document, {
    Alias: (_key, alias) => {
      lastAlias = alias;
      if (!anchors.has(alias.source)) {
        refuse(alias, `YAML reads *${alias.source} as an alias. Put it in quotes.`);
      }
    },
    Collection: (key, collection) => {
      anchors.add(collection.anchor);
      if (key === "key") refuse(collection, "YAML reads this key as a list or a map. Put it in quotes.");
    },
    Scalar: (key, scalar) => {
      anchors.add(scalar.anchor);

      // YAML takes an indentation of no-break spaces for the start of the key.
      const indentation = key === "key" && scalar.type === "PLAIN" ? /^\s*/.exec(String(scalar.value))?.[0] : "";
      const problem = typographyProblem(indentation ?? "");
      if (problem !== undefined) refuse(scalar, problem);

      if (String(scalar.value).includes("\0")) refuse(scalar, "The text has a NUL character. Remove it.");
    },
  });

  try {
    return document.toJS();
  } catch (error) {
    return refuse(lastAlias, `${messageOf(error)}. Write the values out.`);
  }
}
