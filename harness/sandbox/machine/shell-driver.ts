/** The protocol between the harness and shell-driver.sh. */
import { shellQuote } from "../../core/index.ts";
import type { Disk } from "./disk/disk.ts";
import { programText } from "./program-text.ts";

/** This environment variable lists the variables to unset in a shell and its ssh sessions. */
export const UNSET_LIST_VARIABLE = "DRILLBOOK_UNSET";

/**
 * Set in a shell on a machine from an image, once it has the machine's variables without those of the unset list. Any
 * of that list that it has then comes from the user's profile, and must stay.
 */
export const HAS_VARIABLES_MARK = "DRILLBOOK_HAS_VARIABLES";

/** The byte before and after the marker that ends a block's output. Normal output lacks this control character. */
export const MARKER_DELIMITER = 0x1e;

/** The program for `bash --noprofile --norc -c`. */
export function shellDriver(): string {
  return programText(new URL("shell-driver.sh", import.meta.url));
}

/** Sets the machine's variables. The ~/.bashrc of each user but root sources it. */
export const VARIABLES_FILE = "/etc/.drillbook-variables";

type Variable = readonly [name: string, value: string];

/** The script that sets root's variables, and the one for all other users. */
export function variableScriptsOf(
  environment: Readonly<Record<string, string>>,
  scriptOf: (variables: readonly Variable[]) => string,
): { readonly ofRoot: string; readonly ofOthers: string } {
  const variables = Object.entries(environment);
  const withoutRootsOwn = variables.filter(([name]) => name !== "HOME" && name !== "USER");
  return { ofRoot: scriptOf(variables), ofOthers: scriptOf(withoutRootsOwn) };
}

/** Gives these variables to shells that come through SSH. */
export async function writeVariables(disk: Disk, environment: Readonly<Record<string, string>>): Promise<void> {
  const { ofOthers, ofRoot } = variableScriptsOf(environment, (variables) => {
    const exports = variables.map(([name, value]) => `export ${name}=${shellQuote(value)}\n`);
    return `${exports.join("")}unset $${UNSET_LIST_VARIABLE}\n`;
  });

  await disk.write("/root/.bashrc", ofRoot);
  await disk.write(VARIABLES_FILE, ofOthers);
}
