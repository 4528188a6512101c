/** A site says what a team's machines look like. See docs/reference/site.md. */
export { addToSite, type SiteAdditions } from "./capture/add-to-site.ts";
export { captureScript, unfilteredCaptureScript } from "./capture/ask-host.ts";
export { captureSite, type Capture } from "./capture/capture-site.ts";
export { parseInstalledHost } from "./capture/installed-host.ts";
export { hostsWith, type SurveyedHost } from "./capture/lookup.ts";
export {
  asInstalled,
  saveInstallation,
  useInstallation,
  type InstallationRecord,
  type InstalledHost,
} from "./installation.ts";
export { parseEnvironmentFile } from "./environment-file.ts";
export { loadSite } from "./load-site.ts";
export { isOnDefaultPath, isPackageName, STATED_PROGRAMS } from "./schema.ts";
export { findService, type SiteService } from "./service.ts";
export { withoutWrappers } from "./start-command.ts";
export { isMarkedAbsent } from "./site.ts";
export type * from "./site.ts";
export { baseNameOf, parseStub, stubProblem } from "./stubs.ts";
export { splitWords } from "./unit-syntax.ts";
