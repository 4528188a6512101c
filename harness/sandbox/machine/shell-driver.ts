/** The protocol between the harness and shell-driver.sh. */
import { shellQuote } from "../../core/index.ts";
import type { Disk } from "./disk/disk.ts";
import { programText } from "./program-text.ts";

/** This environment variable lists the variables to unset in a shell and its ssh sessions. */
export const UNSET_LIST_VARIABLE = "DRILLBOOK_UNSET";

/** The byte before and after the marker that ends a block's output. Normal output lacks this control character. */
export const MARKER_DELIMITER = 0x1e;

/** The program for `bash --noprofile --norc -c`. */
export function shellDriver(): string {
  return programText(new URL("shell-driver.sh", import.meta.url));
}

/** Sets the machine's variables. The ~/.bashrc of each user but root sources it. */
export const VARIABLES_FILE = "/etc/.drillbook-variables";

/** Sets root's variables on a machine whose ~/.bashrc is not Drillbook's to write. */
export const ROOT_VARIABLES_FILE = "/root/.drillbook-variables";

/** Gives these variables to shells that come through SSH. */
export async function writeVariables(
  disk: Disk,
  environment: Readonly<Record<string, string>>,
  fileOfRoot = "/root/.bashrc",
): Promise<void> {
  const exportOf = ([name, value]: readonly [string, string]): string => `export ${name}=${shellQuote(value)}\n`;
  const scriptOf = (variables: readonly (readonly [string, string])[]): string =>
    `${variables.map(exportOf).join("")}unset $${UNSET_LIST_VARIABLE}\n`;

  const ofRoot = Object.entries(environment);
  const ofEveryone = ofRoot.filter(([name]) => name !== "HOME" && name !== "USER");
  await disk.write(fileOfRoot, scriptOf(ofRoot));
  await disk.write(VARIABLES_FILE, scriptOf(ofEveryone));
}
