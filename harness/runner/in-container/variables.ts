/** The variables that reach the container. */
import { badInput } from "../../core/index.ts";
import { proxySettingsOf } from "../../sandbox/programs/index.ts";

const MIRROR_VARIABLES = ["DRILLBOOK_DOWNLOAD_MIRROR", "GOPROXY", "PIP_INDEX_URL", "ANSIBLE_GALAXY_SERVER"];

/** The variables in DRILLBOOK_ENV and Drillbook's own settings, if they are set. @throws DrillError `usage`. */
export function passedVariables(environment: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  const names: readonly string[] = environment["DRILLBOOK_ENV"]?.match(/[^\s,]+/g) ?? [];
  if (!names.every((name) => /^[A-Za-z_]\w*$/.test(name))) {
    throw badInput("DRILLBOOK_ENV takes only the names of variables, such as DRILLBOOK_ENV=BUCKET,REGION.");
  }

  const passedNames = new Set([...names, ...MIRROR_VARIABLES, "DRILLBOOK_HOST_NAME"]);
  const passed = Object.entries(environment).filter(([name]) => passedNames.has(name));
  return { ...Object.fromEntries(passed), ...proxySettingsOf(environment) };
}
