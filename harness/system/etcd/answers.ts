/** Parses etcd responses; null means malformed. Protobuf omits default values, and 64-bit numbers are strings. */
import type { ListedMember } from "../../ledger/index.ts";
import type { Message, Reply } from "./channel.ts";

export function successOf(reply: Reply): Message | null {
  return reply.kind === "answer" ? reply.body : null;
}

export interface AnswerHeader {
  readonly clusterId: string;
  readonly memberId: string;
  readonly revision: string | null;
}

export function headerOf(body: Message): AnswerHeader | null {
  const header = objectAt(body, "header");
  const clusterId = header === null ? null : decimalAt(header, "cluster_id");
  const memberId = header === null ? null : decimalAt(header, "member_id");
  if (header === null || clusterId === null || memberId === null) return null;
  return { clusterId, memberId, revision: decimalAt(header, "revision") };
}

export interface StatusAnswer extends AnswerHeader {
  readonly leaderId: string | null;
  readonly term: string | null;
  readonly appliedIndex: string | null;
  readonly alarms: readonly string[];
  /** Reported since 3.6. */
  readonly quotaBytes: string | null;
}

export function statusOf(body: Message): StatusAnswer | null {
  const header = headerOf(body);
  if (header === null) return null;
  const leader = decimalAt(body, "leader");
  return {
    ...header,
    leaderId: leader === "0" ? null : leader,
    term: decimalAt(body, "raftTerm"),
    appliedIndex: decimalAt(body, "raftAppliedIndex"),
    alarms: stringsAt(body, "errors").map(alarmName),
    quotaBytes: decimalAt(body, "dbSizeQuota"),
  };
}

export function membersOf(body: Message): readonly ListedMember[] | null {
  const listed = objectsAt(body, "members");
  if (listed === null || listed.length === 0) return null;
  const members = listed.map(memberOf);
  return members.every((member) => member !== null) ? members : null;
}

export interface RangeItem {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly modRevision: string;
  /** Puts since the key was created. */
  readonly version: string | null;
}

export function rangeOf(body: Message): { readonly items: readonly RangeItem[]; readonly more: boolean } | null {
  const items = itemsOf(body);
  if (headerOf(body) === null || items === null) return null;
  return { items, more: body["more"] === true };
}

/** If the compare failed, `found` is the result of the else branch's read. */
export type TransactionAnswer =
  | { readonly applied: true; readonly revision: string }
  | { readonly applied: false; readonly found: readonly RangeItem[] };

export function transactionOf(body: Message): TransactionAnswer | null {
  const revision = headerOf(body)?.revision ?? null;
  if (revision === null) return null;
  if (body["succeeded"] === true) return { applied: true, revision };
  // Protobuf omits `false`, so require the else branch's response as proof.
  const [answer, ...others] = objectsAt(body, "responses") ?? [];
  const read = answer === undefined || others.length > 0 ? null : objectAt(answer, "response_range");
  const found = read === null || "succeeded" in body ? null : itemsOf(read);
  return found === null ? null : { applied: false, found };
}

export function hashOf(
  body: Message,
  revision: string,
): { readonly revision: string; readonly compactRevision: string; readonly hash: string } | null {
  const hash = body["hash"] ?? 0;
  if (headerOf(body) === null || typeof hash !== "number") return null;
  return {
    // Reported since 3.6; older versions hash at the requested revision.
    revision: decimalAt(body, "hash_revision") ?? revision,
    compactRevision: decimalAt(body, "compact_revision") ?? "0",
    hash: String(hash),
  };
}

function memberOf(listed: Message): ListedMember | null {
  const memberId = decimalAt(listed, "ID");
  if (memberId === null) return null;
  const name = listed["name"];
  return {
    memberId,
    name: typeof name === "string" ? name : "",
    peerUrls: stringsAt(listed, "peerURLs"),
    clientUrls: stringsAt(listed, "clientURLs"),
    isLearner: listed["isLearner"] === true,
  };
}

function itemsOf(body: Message): readonly RangeItem[] | null {
  // A malformed list must not look like an empty result.
  const found = body["kvs"] === undefined ? [] : objectsAt(body, "kvs");
  const items = found?.map(itemOf);
  return items?.every((item) => item !== null) === true ? items : null;
}

const EMPTY = Buffer.alloc(0);

function itemOf(found: Message): RangeItem | null {
  const key = found["key"];
  const value = found["value"] ?? EMPTY;
  const modRevision = decimalAt(found, "mod_revision");
  if (!Buffer.isBuffer(key) || !Buffer.isBuffer(value) || modRevision === null) return null;
  return { key, value, modRevision, version: decimalAt(found, "version") };
}

/** `memberID:123 alarm:NOSPACE ` is NOSPACE; other errors stay as they are, e.g. `etcdserver: no leader`. */
function alarmName(error: string): string {
  return /\balarm:(\w+)/.exec(error)?.[1] ?? error.trim();
}

export function objectAt(body: Message, name: string): Message | null {
  const value = body[name];
  return isObject(value) ? value : null;
}

export function objectsAt(body: Message, name: string): readonly Message[] | null {
  const value = body[name];
  return Array.isArray(value) && value.every(isObject) ? value : null;
}

function stringsAt(body: Message, name: string): readonly string[] {
  const value = body[name];
  return Array.isArray(value) ? value.filter((one) => typeof one === "string") : [];
}

export function decimalAt(body: Message, name: string): string | null {
  const value = body[name];
  return typeof value === "string" && /^-?\d+$/.test(value) ? value : null;
}

function isObject(value: unknown): value is Message {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
