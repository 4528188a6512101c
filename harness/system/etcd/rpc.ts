/** The subset of api/etcdserverpb/rpc.proto and api/mvccpb/kv.proto that is used here; the same in 3.5 to 3.7. */
import { parse, type Type } from "protobufjs";
import type { ListedMember } from "../../ledger/index.ts";
import type { Message, Reply } from "./channel.ts";

export interface Rpc {
  readonly path: string;
  readonly request: Type;
  readonly response: Type;
}

const MESSAGES = `
  syntax = "proto3";

  message ResponseHeader { uint64 cluster_id = 1; uint64 member_id = 2; int64 revision = 3; }
  message HeaderOnly { ResponseHeader header = 1; }
  message Empty {}

  message KeyValue { bytes key = 1; int64 mod_revision = 3; int64 version = 4; bytes value = 5; }
  message RangeRequest { bytes key = 1; bytes range_end = 2; int64 limit = 3; int64 revision = 4; bool serializable = 7; }
  message RangeResponse { ResponseHeader header = 1; repeated KeyValue kvs = 2; bool more = 3; }
  message PutRequest { bytes key = 1; bytes value = 2; }
  message DeleteRangeRequest { bytes key = 1; bytes range_end = 2; }

  enum CompareResult { EQUAL = 0; GREATER = 1; LESS = 2; NOT_EQUAL = 3; }
  enum CompareTarget { VERSION = 0; CREATE = 1; MOD = 2; VALUE = 3; }
  message Compare {
    CompareResult result = 1;
    CompareTarget target = 2;
    bytes key = 3;
    oneof target_union { int64 mod_revision = 6; }
  }
  message RequestOp {
    oneof request {
      RangeRequest request_range = 1;
      PutRequest request_put = 2;
      DeleteRangeRequest request_delete_range = 3;
    }
  }
  message ResponseOp { oneof response { RangeResponse response_range = 1; HeaderOnly response_put = 2; } }
  message TxnRequest { repeated Compare compare = 1; repeated RequestOp success = 2; repeated RequestOp failure = 3; }
  message TxnResponse { ResponseHeader header = 1; bool succeeded = 2; repeated ResponseOp responses = 3; }

  message StatusResponse {
    ResponseHeader header = 1;
    uint64 leader = 4;
    uint64 raftTerm = 6;
    uint64 raftAppliedIndex = 7;
    repeated string errors = 8;
    int64 dbSizeQuota = 12;
  }
  message HashKVRequest { int64 revision = 1; }
  message HashKVResponse { ResponseHeader header = 1; uint32 hash = 2; int64 compact_revision = 3; int64 hash_revision = 4; }
  message Member { uint64 ID = 1; string name = 2; repeated string peerURLs = 3; repeated string clientURLs = 4; bool isLearner = 5; }
  message MemberListRequest { bool linearizable = 1; }
  message MemberListResponse { ResponseHeader header = 1; repeated Member members = 2; }

  message WatchCreateRequest { bytes key = 1; bytes range_end = 2; int64 start_revision = 3; }
  message WatchRequest { oneof request_union { WatchCreateRequest create_request = 1; } }
  enum EventType { PUT = 0; DELETE = 1; }
  message Event { EventType type = 1; KeyValue kv = 2; }
  message WatchResponse {
    ResponseHeader header = 1;
    bool created = 3;
    bool canceled = 4;
    int64 compact_revision = 5;
    string cancel_reason = 6;
    repeated Event events = 11;
  }
`;

type RpcName = "put" | "range" | "deleteRange" | "txn" | "status" | "hashKv" | "memberList" | "watch";

const { root } = parse(MESSAGES, { keepCase: true });

function rpc(path: string, request: string, response: string): Rpc {
  return { path: `/etcdserverpb.${path}`, request: root.lookupType(request), response: root.lookupType(response) };
}

export const RPC: Readonly<Record<RpcName, Rpc>> = {
  put: rpc("KV/Put", "PutRequest", "HeaderOnly"),
  range: rpc("KV/Range", "RangeRequest", "RangeResponse"),
  deleteRange: rpc("KV/DeleteRange", "DeleteRangeRequest", "HeaderOnly"),
  txn: rpc("KV/Txn", "TxnRequest", "TxnResponse"),
  status: rpc("Maintenance/Status", "Empty", "StatusResponse"),
  hashKv: rpc("Maintenance/HashKV", "HashKVRequest", "HashKVResponse"),
  memberList: rpc("Cluster/MemberList", "MemberListRequest", "MemberListResponse"),
  watch: rpc("Watch/Watch", "WatchRequest", "WatchResponse"),
};

// Parses etcd responses; null means malformed. Protobuf omits default values, and 64-bit numbers are strings.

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
