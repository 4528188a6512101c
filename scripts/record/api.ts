/** Renders the API reference from the declarations that the package exports. TypeDoc does not support TypeScript 7. */
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { parseSync } from "rolldown/utils";

const ROOT = join(import.meta.dirname, "../..");

/** The sections, each with the files whose declarations it shows. The first match wins. */
const SECTIONS = {
  Drills: /harness\/(?:drill|observe)\//,
  "Runbooks as code": /harness\/runbook\//,
  Machines: /harness\/machine\//,
  Platforms: /harness\/platforms\//,
  "Your own fault": /\/(?:define-fault|fault|probes|steps|targets|member-files)\./,
  Faults: /harness\/fault\//,
  Roles: /roles/,
  "Your own platform": /harness\/(?:cluster|site|store|api)/,
  "Running drills, and results": /./,
};

/** Types that are not exported, but that a reader needs to understand the exports, each with its module. */
const MENTIONED_TYPES = {
  Drill: "drill/drill.ts",
  UserCheck: "drill/index.ts",
  Duration: "core/index.ts",
  DrillResult: "judge/index.ts",
  FaultDefinition: "fault/fault.ts",
  PlatformFeature: "cluster/index.ts",
  Outcome: "core/index.ts",
};

interface Declaration {
  readonly file: string;
  readonly name: string;
  /** The doc comment and the signature. */
  readonly text: string;
}

type Statement = ReturnType<typeof parseSync>["program"]["body"][number];
type NameFilter = (name: string) => boolean;

interface Module {
  readonly file: string;
  readonly code: string;
  readonly statements: readonly Statement[];
}

/** Returns what a module exports, each with the types of its own file that it mentions. */
function exportsOf(file: string, wants: NameFilter = () => true): Declaration[] {
  const text = readFileSync(file.replace(/\.[jt]s$/, ".d.ts"), "utf8");
  // The first comment is about the file.
  const code = text.replace(/^\/\*\*[^]*?\*\/\n(?=import|\/\*\*)/, "");
  const module = { file, code, statements: parseSync("module.d.ts", code).program.body };

  const reExports = module.statements.flatMap((statement) => reExportsOf(statement, module, wants));
  return [...ownExportsOf(module, wants), ...reExports];
}

function ownExportsOf({ code, file, statements }: Module, wants: NameFilter): Declaration[] {
  const declarations = statements.flatMap((statement, index) => {
    const name = declaredName(statement);
    if (name === undefined) return [];

    const withComment = code.slice(statements[index - 1]?.end ?? 0, statement.end);
    const text = withComment.replaceAll(/^export |(?<=^|^export )declare /gm, "");
    return { file, name, text, isExported: statement.type === "ExportNamedDeclaration" };
  });

  const types = declarations.filter(({ name }) => /^[A-Z][a-z]/.test(name));
  const shown = new Set(declarations.filter(({ isExported, name }) => isExported && wants(name)));

  // The loop also visits the types that it adds.
  for (const { text } of shown) {
    for (const type of types) {
      if (RegExp(`\\b${type.name}\\b`).test(text)) shown.add(type);
    }
  }

  return [...shown];
}

function declaredName(statement: Statement): string | undefined {
  const declaration = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
  const named = declaration?.type === "VariableDeclaration" ? declaration.declarations[0] : declaration;

  return named && "id" in named && named.id?.type === "Identifier" ? named.id.name : undefined;
}

function reExportsOf(statement: Statement, { code, file }: Module, wants: NameFilter): Declaration[] {
  if (statement.type === "ExportAllDeclaration") {
    const from = join(dirname(file), statement.source.value);
    return exportsOf(from, wants);
  }

  if (statement.type !== "ExportNamedDeclaration" || statement.source === null) return [];

  const names = statement.specifiers.map(({ local }) => code.slice(local.start, local.end)).filter(wants);
  if (names.length === 0) return [];

  return exportsOf(join(dirname(file), statement.source.value), (name) => names.includes(name));
}

/** Writes the declarations that the public API needs. @returns their folder `harness`. */
export async function emitDeclarations(folder: string): Promise<string> {
  const flags =
    "--ignoreConfig --declaration --stripInternal --emitDeclarationOnly --noCheck --strict --module nodenext --types node";
  const files = ["--rootDir", ".", "--outDir", folder, "harness/index.ts", "harness/vitest.ts"];
  await execa(join(ROOT, "node_modules/.bin/tsc"), [...flags.split(" "), ...files], { cwd: ROOT });

  return join(folder, "harness");
}

export async function apiPage(): Promise<string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-api-"));
  const harness = await emitDeclarations(folder.path);
  const all = [
    ...exportsOf(join(harness, "index.ts")),
    ...Object.entries(MENTIONED_TYPES).flatMap(([type, file]) =>
      exportsOf(join(harness, file), (name) => name === type),
    ),
    ...exportsOf(join(harness, "vitest.ts")),
  ];

  const bySection = Object.groupBy(
    all,
    ({ file }) => Object.entries(SECTIONS).find(([, pattern]) => pattern.test(file))?.[0] ?? "",
  );

  return [
    "# API",
    "What `drillbook` exports, with the types that these mention; `drills` is in `drillbook/vitest`. Start with [Write a drill](../how-to/write-a-drill.md).",
    ...Object.keys(SECTIONS).map((title) => {
      const texts = new Set(bySection[title]?.map(({ text }) => text.trim().replaceAll(/import\("[^"]+"\)\./g, "")));
      return `## ${title}\n\n\`\`\`ts\n${[...texts].join("\n\n")}\n\`\`\``;
    }),
  ];
}
