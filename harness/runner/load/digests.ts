/** Computes the digests of a drill's files, whether or not git tracks them. */
import { hash } from "node:crypto";
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { isNode, parseAllDocuments, visit } from "yaml";
import { fileHash, isInside, tryOr, unique } from "../../core/index.ts";
import { isLeftOut } from "../../runbook/index.ts";

/** Lists the files at or below the paths that are in the project, without packages and reports. */
export function projectFilesIn(paths: readonly string[], root: string): readonly string[] {
  const isInProject = (path: string): boolean =>
    isInside(root, path) && !relative(root, path).split(sep).some(isLeftOut);

  function filesIn(directory: string): readonly string[] {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      if (isLeftOut(path)) return [];
      return entry.isDirectory() ? filesIn(path) : path;
    });
  }

  const files = paths.filter(isInProject).flatMap((path) => {
    const stats = tryOr(() => statSync(path), undefined);
    if (stats === undefined) return [];
    return stats.isDirectory() ? filesIn(path) : path;
  });
  return unique(files).toSorted();
}

/** Identifies a file's contents, and whether it is executable. */
export async function digestOfFile(path: string, { ignoresYamlComments = false } = {}): Promise<string> {
  const stats = tryOr(() => statSync(path), undefined);
  if (!stats?.isFile()) return tryOr(() => `symlink to ${readlinkSync(path)}`, "special file");

  const isYaml = ignoresYamlComments && /\.ya?ml$/.test(path);
  const yaml = isYaml ? tryOr(() => withoutComments(readFileSync(path, "utf8")), undefined) : undefined;
  const sha256 = yaml === undefined ? await fileHash(path) : hash("sha256", yaml);

  const isExecutable = (stats.mode & 0o100) !== 0;
  return `sha256:${sha256.slice(0, 16)}${isExecutable ? ", executable" : ""}`;
}

/** @throws if the text is not YAML, as most of a chart's templates are not. */
function withoutComments(text: string): string {
  // The failsafe schema keeps the spelling of values such as 0644.
  const documents = parseAllDocuments(text, { schema: "failsafe" });
  const noComments = { comment: null, commentBefore: null, spaceBefore: false };

  for (const document of documents) {
    Object.assign(document, noComments);
    visit(document, (_, node) => void (isNode(node) && Object.assign(node, noComments)));
  }
  return documents.join("");
}
