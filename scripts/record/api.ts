/** Renders the API reference from the declarations that the package exports. TypeDoc does not support TypeScript 7. */
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { parseSync } from "rolldown/utils";

const ROOT = join(import.meta.dirname, "../..");

/** The sections, each with the files whose declarations it shows. The first match wins. */
const SECTIONS = {
  Drills: /harness\/drill\//,
  "Runbooks as code": /harness\/runbook\//,
  Platforms: /harness\/platforms\//,
  "Your own fault": /harness\/fault\/(?:define-fault|fault|probes|kit)/,
  Faults: /harness\/fault\//,
  Roles: /roles/,
  "Your own platform": /harness\/(?:cluster|store|api)/,
  "Running drills, and results": /./,
};

interface Declaration {
  readonly file: string;
  readonly name: string;
  /** The doc comment and the signature. */
  readonly text: string;
}

/** Returns what a module exports, each with the types of its own file that it mentions. */
function exportsOf(file: string, wants = (_name: string): boolean => true): Declaration[] {
  // The first comment is about the file.
  const code = readFileSync(file.replace(/\.[jt]s$/, ".d.ts"), "utf8").replace(
    /^\/\*\*[^]*?\*\/\n(?=import|\/\*\*)/,
    "",
  );
  const { body } = parseSync("module.d.ts", code).program;
  const own = body.flatMap((node, index) => {
    const [, name] =
      /^(?:export )?(?:declare )?(?:function|const|class|type|interface) (\w+)/.exec(code.slice(node.start)) ?? [];
    const text = code.slice(body[index - 1]?.end ?? 0, node.end).replaceAll(/^export |(?<=^|^export )declare /gm, "");
    return name === undefined ? [] : { file, name, text, isExported: node.type === "ExportNamedDeclaration" };
  });
  const shown = new Set(own.filter(({ isExported, name }) => isExported && wants(name)));
  for (const { text } of shown)
    for (const type of own)
      if (/^[A-Z][a-z]/.test(type.name) && RegExp(`\\b${type.name}\\b`).test(text)) shown.add(type);
  const passedOn = body.flatMap((node) => {
    if (node.type === "ExportAllDeclaration") {
      const from = join(dirname(file), node.source.value);
      if (node.exported?.type !== "Identifier") return exportsOf(from, wants);
      const prefix = `$1 ${node.exported.name}.`;
      return exportsOf(from).map((one) => ({ ...one, text: one.text.replace(/^(function|const) /m, prefix) }));
    }
    if (node.type !== "ExportNamedDeclaration" || node.source === null) return [];
    const names = node.specifiers.map(({ local }) => code.slice(local.start, local.end)).filter(wants);
    return names.length === 0 ? [] : exportsOf(join(dirname(file), node.source.value), (name) => names.includes(name));
  });
  return [...shown, ...passedOn];
}

export async function apiPage(): Promise<string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-api-"));
  const flags = "--ignoreConfig --declaration --emitDeclarationOnly --noCheck --strict --module nodenext --types node";
  const files = ["--rootDir", ".", "--outDir", folder.path, "harness/index.ts", "harness/vitest.ts"];
  await execa(join(ROOT, "node_modules/.bin/tsc"), [...flags.split(" "), ...files], { cwd: ROOT });
  const harness = join(folder.path, "harness");
  // `DrillDefinition` takes most of its fields from `Drill`.
  const all = [
    ...exportsOf(join(harness, "index.ts")),
    ...exportsOf(join(harness, "drill/drill.ts"), (name) => name === "Drill"),
    ...exportsOf(join(harness, "vitest.ts")),
  ];
  const bySection = Object.groupBy(
    all,
    ({ file }) => Object.entries(SECTIONS).find(([, pattern]) => pattern.test(file))?.[0] ?? "",
  );
  return [
    "# API",
    "What `drillbook` exports; `drills` is in `drillbook/vitest`. Start with [Write a drill](../how-to/write-a-drill.md).",
    ...Object.keys(SECTIONS).map((title) => {
      const texts = new Set(bySection[title]?.map(({ text }) => text.trim().replaceAll(/import\("[^"]+"\)\./g, "")));
      return `## ${title}\n\n\`\`\`ts\n${[...texts].join("\n\n")}\n\`\`\``;
    }),
  ];
}
