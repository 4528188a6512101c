/** Finds the files of the repository that decide what a site's installer builds. */
import { dirname, join, resolve } from "node:path";
import { isInside } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import { trackedFileFilter } from "../../runbook/index.ts";
import { projectFilesIn } from "./digests.ts";
import { findMentionedFiles, textOf } from "./mentioned-files.ts";

/** A path that leads out of a file's folder, such as `../roles` in ansible.cfg. */
const PATH_TO_SIBLING = /(?:\.\.\/)+[\w@+-][\w@+./-]*/g;

/**
 * Lists the tracked files in each installer's directory, its inventory, and the files and directories that these name.
 * Any of them may be a template. Markdown and the drills are left out, since the directory may be the whole repository.
 * @param drill with its site's files.
 */
export function filesOfInstallers({ installers = [], trackedFiles }: Drill, drillFile: string): readonly string[] {
  if (trackedFiles === undefined || installers.length === 0) return [];

  const { destination, root } = trackedFiles;
  const drillsFolder = dirname(dirname(drillFile));
  // The workstation gets an installer's directory even if the site's `trackedFiles` leave it out.
  const isTracked = trackedFileFilter();

  const filesIn = (folder: string): readonly string[] => {
    const hasDrills = isInside(folder, drillsFolder) && drillsFolder !== root;
    const isOfDrills = (file: string): boolean => hasDrills && isInside(drillsFolder, file);
    return projectFilesIn([folder], root).filter(
      (file) => isTracked(file) && !file.endsWith(".md") && !isOfDrills(file),
    );
  };

  // Ansible reads the `group_vars` beside an inventory.
  const inventories = installers.flatMap((code) =>
    code.inventory === undefined ? [] : resolve(code.root, code.inventory),
  );
  const variables = inventories.flatMap((path) => ["group_vars", "host_vars"].map((name) => join(dirname(path), name)));
  const ownFiles = [...installers.map((code) => code.root), ...inventories, ...variables].flatMap(filesIn);
  const files = new Set([...installers.map(({ path }) => path), ...ownFiles]);

  // The loop also visits the files that it adds.
  for (const file of files) {
    const siblings = textOf(file).text.match(PATH_TO_SIBLING) ?? [];
    for (const named of siblings.flatMap((path) => filesIn(resolve(dirname(file), path)))) files.add(named);
  }

  const texts = installers.map(({ path, text }) => ({ text, directory: dirname(path) }));
  return [...files, ...findMentionedFiles(texts, { root, rootOnMachines: destination, ignoredFiles: [] })];
}
