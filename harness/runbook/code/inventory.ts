/** A playbook's own inventory. Only Ansible parses it, on the workstation. */
import { globSync, statSync } from "node:fs";
import { join } from "node:path";
import { readTextFile, tryOr } from "../../core/index.ts";
import type { Code } from "./code.ts";

const USUAL_PATHS = ["{hosts,inventory}*", "{inventory,inventories}/{*,*/hosts*,*/inventory*}"];
/** `[group]` in INI, or a group's `hosts:` in YAML. That of a play has a value on its line. */
const GROUP_START = /^(?:\[[\w:-]+\]| +hosts:)\s*$/m;

/** The option `inventory`, if it names a file and not a folder. */
export function inventoryFileOf({ inventory, root }: Pick<Code, "inventory" | "root">): string | undefined {
  if (inventory === undefined) return undefined;
  return tryOr(() => statSync(join(root, inventory)).isFile(), false) ? inventory : undefined;
}

/** The files in the playbook's folder that look like an inventory. */
export function findInventoryFiles({ root }: Code): readonly string[] {
  const hasGroup = (path: string): boolean => GROUP_START.test(tryOr(() => readTextFile(join(root, path)), ""));
  return globSync(USUAL_PATHS, { cwd: root }).filter(hasGroup).toSorted();
}

/** The drill's `groups` that its inventory file seems to define too. */
export function groupsDefinedTwice(code: Code): readonly string[] {
  const file = inventoryFileOf(code);
  if (file === undefined) return [];

  const text = tryOr(() => readTextFile(join(code.root, file)), "");
  const lines = new Set(text.split("\n").map((line) => line.trim()));
  return Object.keys(code.groups ?? {}).filter((group) => lines.has(`[${group}]`) || lines.has(`${group}:`));
}
