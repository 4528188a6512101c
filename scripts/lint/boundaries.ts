/**
 * The lint rule `boundaries/imports`, which checks every import and re-export against allowed-imports.ts. oxlint does
 * not publish types for rules, so this file declares the few that it needs.
 */
import { computedImportProblem, importProblem } from "./allowed-imports.ts";
import { noLazyCycle } from "./lazy-cycle.ts";
import { namedExports } from "./named-exports.ts";
import { noPackedAssignment } from "./packed-assignment.ts";
import { rawMeasurements } from "./raw-measurements.ts";
import { storeNames } from "./store-names.ts";

interface RuleContext {
  readonly cwd: string;
  readonly filename: string;
  report(problem: { readonly message: string; readonly node: ImportSourceNode }): void;
}

interface ImportSourceNode {
  readonly type: string;
  readonly value?: unknown;
  /** The static parts of a template literal. */
  readonly quasis?: readonly { readonly value: { readonly cooked: string | null } }[];
}

type Visitor = (node: { readonly source: ImportSourceNode | null }) => void;

function create(context: RuleContext): Readonly<Record<string, Visitor>> {
  const checkImport: Visitor = ({ source }) => {
    if (source === null) return; // `export { name }` without a source
    const specifier = specifierOf(source);
    const message =
      specifier === undefined
        ? computedImportProblem(context.cwd, context.filename)
        : importProblem(context.cwd, context.filename, specifier);
    if (message !== undefined) context.report({ message, node: source });
  };
  const nodeTypes = ["ImportDeclaration", "ImportExpression", "ExportAllDeclaration", "ExportNamedDeclaration"];
  // TSImportType: `type T = import("../x.ts").T`
  return Object.fromEntries([...nodeTypes, "TSImportType"].map((node) => [node, checkImport]));
}

export default {
  meta: { name: "boundaries" },
  rules: {
    imports: { create },
    "named-exports": namedExports,
    "no-lazy-cycle": noLazyCycle,
    "no-packed-assignment": noPackedAssignment,
    "raw-measurements": rawMeasurements,
    "store-names": storeNames,
  },
};

/** The import's specifier, or undefined if it is computed. */
function specifierOf(source: ImportSourceNode): string | undefined {
  if (source.type === "Literal" && typeof source.value === "string") return source.value;
  if (source.type === "TemplateLiteral" && source.quasis?.length === 1) {
    return source.quasis[0]?.value.cooked ?? undefined;
  }
  return undefined;
}
