/** Validates user input. Each error message says where the mistake is and how to fix it. */
import { closest, distance } from "fastest-levenshtein";
import type { z } from "zod";
import { DrillError } from "./error.ts";

/** A Zod schema for each option. TypeScript reports an error if you omit one. */
export type OptionSchemas<Options> = Readonly<Record<keyof Options, z.ZodType>>;

/** Returns ` Did you mean NAME?` for the closest name, or an empty string if no name is similar. */
export function didYouMean(input: string, names: readonly string[]): string {
  if (names.length === 0) return "";

  const nearestName = closest(input, [...names]);
  const isSubstring = input.length >= 3 && nearestName.includes(input);
  const isSimilar = isSubstring || distance(input, nearestName) <= Math.max(input.length, nearestName.length) / 2;
  return isSimilar ? ` Did you mean ${nearestName}?` : "";
}

/** Formats the error message for an unknown name, with a suggestion and the list of valid names. */
export function unknownName(kind: string, input: string, names: readonly string[]): string {
  return `unknown ${kind} "${input}".${didYouMean(input, names)} Known: ${names.join(", ")}.`;
}

/** The error for bad input: exit code 2. */
export function badInput(message: string): DrillError {
  return new DrillError("usage", "input", message);
}

/**
 * Validates user input, such as a configuration file, against `schema`.
 * @throws DrillError `usage` with one line for each mistake, each beginning with `location`.
 */
export function parseInput<T>(location: string, schema: z.ZodType<T>, value: unknown): T {
  const { data, error } = schema.safeParse(value, { error: describeZodIssue });
  if (error === undefined) return data;

  const lines = error.issues.map(({ message, path }) => [location, path.join("."), message].filter(Boolean).join(": "));
  throw badInput(lines.join("\n"));
}

/** Lists what is wrong with a value, in the words of `parseInput`. */
export function issuesOf(schema: z.ZodType, value: unknown): z.core.$ZodIssue[] {
  return schema.safeParse(value, { error: describeZodIssue }).error?.issues ?? [];
}

function describeZodIssue(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.input === undefined) return "is required.";
  if (issue.code === "unrecognized_keys") {
    const fields = Object.keys((issue.inst as z.ZodObject).shape);
    return issue.keys.map((key) => unknownName("field", key, fields)).join(" ");
  }
  if (issue.code === "invalid_value" && typeof issue.input === "string") {
    return unknownName("value", issue.input, issue.values.map(String));
  }
  if (issue.code === "invalid_type" && issue.expected === "array" && typeof issue.input === "string") {
    return "expected a list. Put the value in brackets, also if it is the only one.";
  }
  return issue.code === "invalid_union" ? issue.errors[0]?.[0]?.message : undefined;
}
