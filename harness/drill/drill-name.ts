import type { Drill } from "./drill.ts";

/** The full name: `folder`, or `folder.case`. */
export function drillName({ id, case: caseName }: Pick<Drill, "id" | "case">): string {
  return caseName === null ? id : `${id}.${caseName}`;
}
