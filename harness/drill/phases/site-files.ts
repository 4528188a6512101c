/** What a drill takes from the user's repository for its site: the tracked files, `install` and `setup`. */
import { badInput } from "../../core/index.ts";
import { formOf, loadCode, namesWorkingDirectory, trackedFilesOf } from "../../runbook/index.ts";
import { loadInstaller } from "./bind-code.ts";
import type { Drill } from "./drill.ts";

/**
 * Adds the tracked files to a drill that has the user's site, an application or a plan with a working directory, and
 * loads the site's code.
 * @throws DrillError `usage` for a mistake in any of them.
 */
export function withSiteFiles(drill: Drill, runbookFile: string, formatPath: (path: string) => string): Drill {
  const site = drill.platform.site?.folder === undefined ? undefined : drill.platform.site;

  // With allowOutside, only a site can say which files are safe to copy.
  const isForApplication = drill.application !== undefined && drill.allowOutside !== true;
  const isMarkdown = formOf(runbookFile) === null;
  const getsFiles = site !== undefined || isForApplication || (isMarkdown && namesWorkingDirectory(runbookFile));
  const ownFile = site?.install === undefined ? runbookFile : (drill.file ?? runbookFile);
  const trackedFiles = getsFiles ? trackedFilesOf(site, ownFile, drill.allowOutside) : undefined;

  const installers = site?.install?.map((installer) =>
    loadInstaller(installer, { ...drill, trackedFiles }, formatPath),
  );
  if (site?.setup === undefined) return { ...drill, trackedFiles, installers };

  const setup = { ...loadCode(site.setup, formatPath(site.setup)), trackedFiles };
  if (setup.form === "function") throw badInput(`${site.file}: setup: expected a script or a playbook.`);
  return { ...drill, trackedFiles, installers, siteSetup: setup };
}
