/** What the harness and shell-driver.sh agree on. */
import { programText } from "./program-text.ts";

/** This environment variable lists the variables to unset in a shell and its ssh sessions. */
export const UNSET_LIST_VARIABLE = "DRILLBOOK_UNSET";

/** The byte before and after the marker that ends a block's output. Normal output lacks this control character. */
export const MARKER_DELIMITER = 0x1e;

/** The program for `bash --noprofile --norc -c`. */
export function shellDriver(): string {
  return programText(new URL("shell-driver.sh", import.meta.url));
}

/** The ~/.bashrc that gives these variables to shells that come through SSH. */
export function bashrcOf(environment: Readonly<Record<string, string>>): string {
  const exports = Object.entries(environment).map(([variable, value]) => `export ${variable}='${value}'\n`);
  return `${exports.join("")}unset $${UNSET_LIST_VARIABLE}\n`;
}
