import type { z } from "zod";
import { issuesOf, type YamlPath } from "../../core/index.ts";

/** A mistake in `site.yaml`. */
export interface Problem {
  readonly path: YamlPath;
  readonly message: string;
}

/** Lists where a value of `site.yaml` differs from its schema. The paths start at that value. */
export function schemaProblems(schema: z.ZodType, value: unknown): readonly Problem[] {
  return issuesOf(schema, value).map((issue) => {
    if (issue.code === "unrecognized_keys") return { ...issue, path: [...issue.path, ...issue.keys.slice(0, 1)] };
    if (issue.code === "invalid_key") return { ...issue, message: issue.issues[0]?.message ?? issue.message };
    return issue;
  });
}
