import { resolve } from "node:path";
import {
  formOf,
  listProductionNeeds,
  loadCode,
  readSource,
  writtenSnippetsOfCode,
  writtenSnippetsOfMarkdown,
  type ProductionNeeds,
} from "../../../runbook/index.ts";
import { withinLimits } from "../../../runner/load/within-limits.ts";
import { Project } from "../../read/project.ts";
import { readRunbookText } from "../../read/read.ts";

/** Lists what a runbook needs of the real hosts. @throws DrillError `usage` if it or its plan cannot be read. */
export function readNeeds(file: string, cwd: string): ProductionNeeds {
  const project = new Project(cwd, [file]);
  const path = resolve(cwd, file);
  // This refuses a missing file, another markup, and a symlink that leaves the project.
  readRunbookText(file, project);

  return withinLimits(file, () => {
    const form = formOf(path);
    if (form !== null) return listProductionNeeds(writtenSnippetsOfCode(loadCode(path, project.nameOf(path))));

    const source = readSource(
      path,
      (other) => project.nameOf(other),
      (other) => project.read(other),
    );
    return listProductionNeeds(writtenSnippetsOfMarkdown(source));
  });
}
