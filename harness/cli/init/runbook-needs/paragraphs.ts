import { listOf, unique } from "../../../core/index.ts";
import type { Dependency } from "../../../runbook/index.ts";
import type { SurveyedHost } from "../../../sandbox/site/index.ts";

/** One paragraph with a heading and its indented items, or none if there are no items. */
export function paragraphOf(heading: string, items: readonly string[]): readonly string[] {
  return items.length === 0 ? [] : [[heading, ...unique(items)].join("\n  ")];
}

/** Such as `the user ops`. */
export function nameDependency({ kind, name }: Dependency): string {
  return kind === "file" ? name : `the ${kind} ${name}`;
}

/** Such as `kv1 and kv2`. */
export function nameHosts(hosts: readonly SurveyedHost[]): string {
  return listOf(hosts.map(({ name }) => name));
}
