/** The marks by which a ledger's schema tells the filter (filter.ts) what a text may hold. Unmarked text is private. */
import { z } from "zod";

/**
 * | privacy         | always             | with the user's backup                          |
 * | --------------- | ------------------ | ----------------------------------------------- |
 * | `private`       | cleaned of secrets | replaced by a note                              |
 * | `dispensable`   | cleaned of secrets | null, or removed from its list                  |
 * | `quoted`        | cleaned of secrets | the note, unless it stands in the runbook       |
 * | `setting`       | see `Aliases`      | new words get aliases                           |
 * | `identifier`    | see `Aliases`      | kept                                            |
 * | `authored`      | cleaned of secrets | kept                                            |
 * | `safe`          | kept               | kept                                            |
 *
 * With secrets from outside the repository, new words in a `setting` get aliases too, and private-output.ts trims each step.
 */
export type Privacy = "private" | "dispensable" | "quoted" | "setting" | "identifier" | "authored" | "safe";

/** The object that has the text in one of its fields. */
type Owner = Readonly<Record<string, unknown>>;
type Mark = (value: string, owner: Owner) => Privacy;

const marks = new WeakMap<z.core.$ZodType, Mark>();

/** Returns a marked copy of the schema. Mark last: `.min()` and the like return an unmarked schema. */
export function marked<Text extends z.ZodType<string>>(schema: Text, mark: Privacy | Mark): Text {
  const copy = schema.clone();
  marks.set(copy, typeof mark === "string" ? () => mark : mark);
  return copy;
}

/** An id, a name or a hash that Drillbook or the platform made, and that no step can choose. */
export const safe = marked(z.string(), "safe");
/** Text from the drill or the runbook, or a sentence of ours that quotes no program. */
export const authored = marked(z.string(), "authored");
/** A flag, a path or a name on a machine. The judge compares these, so equal ones stay equal and others stay apart. */
export const setting = marked(z.string(), "setting");
/** A name from the drill that the judge compares, such as that of a user's check. */
export const identifier = marked(z.string(), "identifier");

/** Whether the judge compares texts with this mark, so that a placeholder in one could change an outcome. */
export function isCompared(privacy: Privacy): boolean {
  return privacy === "setting" || privacy === "identifier";
}

/** Copies a value, and replaces each text in it, record keys too. What the schema does not describe is private. */
export function mapTexts<Value>(schema: Schema, value: Value, replace: Replace): Value {
  return mapValue(schema, value, { replace, owner: {} }) as Value;
}

type Schema = z.core.$ZodType | undefined;

/** `label` is what names the text, as `--password ` does in a list of arguments. It is "" if nothing does. */
type Replace = (text: string, privacy: Privacy, label: string) => string | null;

interface Place {
  readonly replace: Replace;
  readonly owner: Owner;
  readonly label?: string;
}

function mapValue(declared: Schema, value: unknown, place: Place): unknown {
  if (typeof value === "string") {
    const privacy = privacyOf(narrow(declared, value), value, place.owner);
    return place.replace(value, privacy, place.label ?? "");
  }
  if (typeof value !== "object" || value === null) return value;

  const schema = narrow(declared, value);
  if (Array.isArray(value)) return mapList(schema, value, place);
  return mapObject(schema, value as Owner, place.replace);
}

function mapList(schema: Schema, items: readonly unknown[], place: Place): unknown[] {
  const itemSchema = schema instanceof z.ZodArray ? schema.element : undefined;

  const mapped = items.map((item, index) => {
    const previous = items[index - 1];
    const label = typeof previous === "string" && previous.startsWith("-") ? `${previous} ` : "";
    return mapValue(itemSchema, item, { ...place, label });
  });
  return mapped.filter((item, index) => item !== null || items[index] === null);
}

function mapObject(schema: Schema, owner: Owner, replace: Replace): Owner {
  const shape: z.ZodRawShape = schema instanceof z.ZodObject ? schema.shape : {};
  const place = { replace, owner };

  // A shortcut for the entries that come by the thousand. None of their keys can change.
  const keys = Object.keys(owner);
  if (keys.every((key) => Object.hasOwn(shape, key))) {
    const copy = { ...owner };
    for (const key of keys) copy[key] = mapValue(shape[key], owner[key], place);
    return copy;
  }

  const record = schema instanceof z.ZodRecord ? schema : undefined;
  const fields = new Map<string, unknown>();
  for (const [key, value] of Object.entries(owner)) {
    if (Object.hasOwn(shape, key)) {
      fields.set(key, mapValue(shape[key], value, place));
      continue;
    }

    const newKey = String(mapValue(record?.keyType, key, place));
    const uniqueKey = fields.has(newKey) ? `${newKey} ${fields.size}` : newKey;
    fields.set(uniqueKey, mapValue(record?.valueType, value, { ...place, label: `${key}=` }));
  }
  return Object.fromEntries(fields);
}

/** Finds the schema of this value inside wrappers and unions. */
function narrow(schema: Schema, value: unknown): Schema {
  const definition = (schema as z.ZodType | undefined)?.def;
  if (definition !== undefined && "innerType" in definition) return narrow(definition.innerType as Schema, value);
  // zod's `instanceof` is slow, and this runs for every text.
  if (definition?.type !== "union") return schema;

  const candidates = (schema as z.ZodUnion).options.filter((option) => allowsKind(option, value));
  const match =
    candidates.length === 1 ? candidates[0] : candidates.find((option) => z.safeParse(option, value).success);
  return narrow(match, value);
}

/** Rules out most options of a union without parsing, which would be too slow for each operation of a workload. */
function allowsKind(schema: Schema, value: unknown): boolean {
  const kind: unknown = schema instanceof z.ZodObject ? schema.shape["kind"] : undefined;
  return !(kind instanceof z.ZodLiteral) || kind.values.has((value as Owner)["kind"] as string);
}

function privacyOf(schema: Schema, value: string, owner: Owner): Privacy {
  const mark = schema && marks.get(schema);
  if (mark !== undefined) return mark(value, owner);
  return schema instanceof z.ZodEnum || schema instanceof z.ZodLiteral ? "safe" : "private";
}
