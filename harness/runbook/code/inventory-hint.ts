/** Reads the output of a failed task for what the playbook has expected in its inventory. */
import type { Code } from "./code.ts";
import { partsOf } from "./folder.ts";
import { allItemsOf } from "./playbook-tasks.ts";

/** Ansible's words for `hostvars[host].NAME`, `hostvars[NAME]` and `groups.NAME`. From 2.19 on, they lack " object". */
const MISSING_HOST_VARIABLE = /HostVarsVars(?: object)?' has no attribute '(\w+)'/;
const MISSING_HOST = /hostvars\['([\w.-]+)'\]"? is undefined/;
const MISSING_KEY = /'dict(?: object)?' has no attribute '([\w-]+)'/;
const FACT = /^ansible_(?!ssh_|port$)/;

/** Names what a failed task has missed in the inventory, with the fix. */
export function findMissingInventoryEntry(code: Code, output: string): string | undefined {
  const fixBy = (option: string): string => `Set "inventory" to the file that defines it, or add it to "${option}"`;

  const variable = MISSING_HOST_VARIABLE.exec(output)?.[1];
  if (variable !== undefined) {
    return isSetByTask(variable, code) ? undefined : `the host variable "${variable}". ${fixBy("vars")}`;
  }

  const host = MISSING_HOST.exec(output)?.[1];
  if (host !== undefined) return `the host "${host}". ${fixBy("hosts")}`;

  // Ansible has the same words for any other dictionary.
  const key = MISSING_KEY.exec(output)?.[1];
  return key !== undefined && isMissingGroup(key, code) ? `the group "${key}". ${fixBy("groups")}` : undefined;
}

/** A host lacks a fact or a task's result if the playbook has not run there. No inventory helps then. */
function isSetByTask(variable: string, code: Code): boolean {
  if (FACT.test(variable)) return true;

  return allItemsOf(code).some(
    ({ args, fields, module }) => fields["register"] === variable || (module === "set_fact" && variable in args),
  );
}

function isMissingGroup(name: string, code: Code): boolean {
  if (name in (code.groups ?? {})) return false;

  const use = new RegExp(String.raw`\bgroups(?:\.|\[['"])${RegExp.escape(name)}\b`);
  return [code.text, ...partsOf(code).values()].some((text) => use.test(text));
}
