/** Finds the declarations that modules export, and those of all types that they lead to. */
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isTypeAliasDeclaration, SyntaxKind, type Node } from "typescript/unstable/ast";
import { API, NodeBuilderFlags, SymbolFlags, type Project, type Symbol as TsSymbol } from "typescript/unstable/sync";

export interface Declaration {
  readonly file: string;
  /** The doc comment and the signature. */
  readonly text: string;
}

/** @param folder holds our `.d.ts` files. @param modules the entry points in it. */
export function reachableDeclarations(folder: string, modules: readonly string[]): Declaration[] {
  const config = join(folder, "tsconfig.json");
  const compilerOptions = { strict: true, exactOptionalPropertyTypes: true, module: "preserve", lib: ["esnext"] };
  writeFileSync(config, JSON.stringify({ compilerOptions, files: modules }));
  symlinkSync(join(import.meta.dirname, "../../node_modules"), join(folder, "node_modules"));

  using cleanup = new DisposableStack();
  const compiler = cleanup.adopt(new API({ cwd: folder }), (api) => api.close());
  const project = compiler.updateSnapshot({ openProjects: [config] }).getProject(config);
  if (project === undefined) throw new Error(`TypeScript cannot open ${config}.`);

  const seen = new Set<TsSymbol>();
  const exported = modules.flatMap((module) => exportsOf(project, module));
  return exported.flatMap((symbol) => declarationsFrom(project, symbol, seen));
}

/** Returns a module's exports in the order of its text. */
function exportsOf({ checker, program }: Project, file: string): TsSymbol[] {
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (module === undefined) throw new Error(`${file} is no module.`);

  const position = ({ declarations }: TsSymbol): number => declarations[0]?.index ?? 0;
  return checker.getExportsOfModule(module).toSorted((a, b) => position(a) - position(b));
}

/** Returns the declarations of a name, each followed by those of the names that it uses. */
function declarationsFrom(project: Project, name: TsSymbol, seen: Set<TsSymbol>): Declaration[] {
  const symbol = name.flags & SymbolFlags.Alias ? project.checker.getAliasedSymbol(name) : name;
  if (seen.has(symbol)) return [];
  seen.add(symbol);

  return ownStatementsOf(symbol).flatMap((statement) => {
    const { fileName: file, text: source } = statement.getSourceFile();
    const comment = docCommentOf(statement);
    if (isComputedType(statement)) return [{ file, text: comment + spellOut(project, symbol) }];

    const signature = source.slice(statement.getStart(), statement.end).replace(/^(?:export )?(?:declare )?/, "");
    const identifiers = descendantsOf(statement).filter(({ kind }) => kind === SyntaxKind.Identifier);
    const used = project.checker.getSymbolAtLocation(identifiers).filter((found) => found !== undefined);

    return [
      { file, text: comment + withoutModuleNames(signature, source) },
      ...used.flatMap((next) => declarationsFrom(project, next, seen)),
    ];
  });
}

/** Returns the top-level statements of our files that declare a symbol. A field or a parameter has none. */
function ownStatementsOf({ declarations }: TsSymbol): Node[] {
  return declarations
    .filter(({ kind, path }) => kind !== SyntaxKind.SourceFile && !path.includes("/node_modules/"))
    .flatMap((handle) => handle.resolve() ?? [])
    .map((node) => (node.kind === SyntaxKind.VariableDeclaration ? node.parent.parent : node))
    .filter(({ parent }) => parent.kind === SyntaxKind.SourceFile);
}

function descendantsOf(node: Node): Node[] {
  const descendants: Node[] = [];
  node.forEachChild((child) => void descendants.push(child, ...descendantsOf(child)));
  return descendants;
}

/** Returns the last comment above a statement. An earlier one is about the file. */
function docCommentOf(statement: Node): string {
  const above = statement.getSourceFile().text.slice(statement.pos, statement.getStart());
  return above.match(/^\/\*\*[^]*?\*\/\n/gm)?.at(-1) ?? "";
}

/** Whether a type's text hides its fields or values, as `Infer<typeof schema>` and `EntryByKind["role"]` do. */
function isComputedType(statement: Node): boolean {
  if (!isTypeAliasDeclaration(statement) || statement.typeParameters !== undefined) return false;

  const usesTypeof = descendantsOf(statement).some(({ kind }) => kind === SyntaxKind.TypeQuery);
  return usesTypeof || statement.type.kind === SyntaxKind.IndexedAccessType;
}

function spellOut({ checker, emitter }: Project, symbol: TsSymbol): string {
  const flags = NodeBuilderFlags.NoTruncation | NodeBuilderFlags.InTypeAlias | NodeBuilderFlags.MultilineObjectLiterals;
  const type = checker.typeToTypeNode(checker.getDeclaredTypeOfSymbol(symbol), undefined, flags);
  if (type === undefined) throw new Error(`TypeScript cannot print the type ${symbol.name}.`);

  return `type ${symbol.name} = ${emitter.printNode(type)};`;
}

/** Turns `import("./a.ts").Type` into `Type`. So it does with `a.Type` after `import * as a`. */
function withoutModuleNames(signature: string, source: string): string {
  const namespaces = source.match(/(?<=^import (?:type )?\* as )\w+/gm) ?? [];
  const modules = [String.raw`import\("\.[^"]+"\)`, ...namespaces];

  return signature.replaceAll(RegExp(String.raw`\b(?:${modules.join("|")})\.(?=\w)`, "g"), "");
}
