/** The parts of etcd's rpc.proto and kv.proto that Drillbook uses. etcd 3.4 to 3.7 agree, but 3.4 lacks AuthStatus. */
import { parse } from "protobufjs";
import { z } from "zod";
import type { RpcReply, Rpc } from "./channel.ts";

const PROTO_DEFINITIONS = `
  syntax = "proto3";

  message ResponseHeader { uint64 cluster_id = 1; uint64 member_id = 2; int64 revision = 3; }
  message HeaderOnly { ResponseHeader header = 1; }
  message Empty {}

  message KeyValue { bytes key = 1; int64 mod_revision = 3; int64 version = 4; bytes value = 5; int64 lease = 6; }
  message RangeRequest { bytes key = 1; bytes range_end = 2; int64 limit = 3; int64 revision = 4; bool serializable = 7; }
  message RangeResponse { ResponseHeader header = 1; repeated KeyValue kvs = 2; bool more = 3; }
  message PutRequest { bytes key = 1; bytes value = 2; int64 lease = 3; }
  message DeleteRangeRequest { bytes key = 1; bytes range_end = 2; }
  message CompactionRequest { int64 revision = 1; bool physical = 2; }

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
    string version = 2;
    int64 dbSize = 3;
    uint64 leader = 4;
    uint64 raftTerm = 6;
    uint64 raftAppliedIndex = 7;
    repeated string errors = 8;
    int64 dbSizeQuota = 12;
  }
  message HashKVRequest { int64 revision = 1; }
  message HashKVResponse { ResponseHeader header = 1; uint32 hash = 2; int64 compact_revision = 3; int64 hash_revision = 4; }
  message MoveLeaderRequest { uint64 targetID = 1; }
  message Member { uint64 ID = 1; string name = 2; repeated string peerURLs = 3; repeated string clientURLs = 4; bool isLearner = 5; }
  message MemberListRequest { bool linearizable = 1; }
  message MemberListResponse { ResponseHeader header = 1; repeated Member members = 2; }
  message MemberAddRequest { repeated string peerURLs = 1; bool isLearner = 2; }
  message MemberAddResponse { Member member = 2; }
  message MemberUpdateRequest { uint64 ID = 1; repeated string peerURLs = 2; }
  message MemberRemoveRequest { uint64 ID = 1; }

  message LeaseGrantRequest { int64 TTL = 1; int64 ID = 2; }
  message Lease { int64 ID = 1; }
  message LeaseLeasesResponse { repeated Lease leases = 2; }
  message LeaseTimeToLiveResponse { int64 TTL = 3; }

  message AuthStatusResponse { bool enabled = 2; uint64 authRevision = 3; }
  message Named { string name = 1; }
  message Names { repeated string names = 2; }
  message UserAddOptions { bool no_password = 1; }
  message UserAddRequest { string name = 1; UserAddOptions options = 3; }
  message GrantRoleRequest { string name = 1; string role = 2; }
  message Permission { int32 type = 1; bytes key = 2; bytes range_end = 3; }
  message GrantPermissionRequest { string name = 1; Permission perm = 2; }
  message RoleGetResponse { repeated Permission perm = 2; }

  message WatchCreateRequest { bytes key = 1; bytes range_end = 2; int64 start_revision = 3; bool prev_kv = 6; }
  message WatchRequest { oneof request_union { WatchCreateRequest create_request = 1; } }
  enum EventType { PUT = 0; DELETE = 1; }
  message Event { EventType type = 1; KeyValue kv = 2; KeyValue prev_kv = 3; }
  message WatchResponse {
    ResponseHeader header = 1;
    bool created = 3;
    bool canceled = 4;
    int64 compact_revision = 5;
    string cancel_reason = 6;
    repeated Event events = 11;
  }
`;

const { root } = parse(PROTO_DEFINITIONS, { keepCase: true });

function defineRpc(path: string, request: string, response: string): Rpc {
  return { path: `/etcdserverpb.${path}`, request: root.lookupType(request), response: root.lookupType(response) };
}

export const RPC = {
  put: defineRpc("KV/Put", "PutRequest", "HeaderOnly"),
  range: defineRpc("KV/Range", "RangeRequest", "RangeResponse"),
  deleteRange: defineRpc("KV/DeleteRange", "DeleteRangeRequest", "HeaderOnly"),
  txn: defineRpc("KV/Txn", "TxnRequest", "TxnResponse"),
  compact: defineRpc("KV/Compact", "CompactionRequest", "HeaderOnly"),
  status: defineRpc("Maintenance/Status", "Empty", "StatusResponse"),
  hashKv: defineRpc("Maintenance/HashKV", "HashKVRequest", "HashKVResponse"),
  moveLeader: defineRpc("Maintenance/MoveLeader", "MoveLeaderRequest", "Empty"),
  memberList: defineRpc("Cluster/MemberList", "MemberListRequest", "MemberListResponse"),
  memberAdd: defineRpc("Cluster/MemberAdd", "MemberAddRequest", "MemberAddResponse"),
  memberUpdate: defineRpc("Cluster/MemberUpdate", "MemberUpdateRequest", "HeaderOnly"),
  memberRemove: defineRpc("Cluster/MemberRemove", "MemberRemoveRequest", "HeaderOnly"),
  leaseGrant: defineRpc("Lease/LeaseGrant", "LeaseGrantRequest", "HeaderOnly"),
  leases: defineRpc("Lease/LeaseLeases", "Empty", "LeaseLeasesResponse"),
  leaseTimeToLive: defineRpc("Lease/LeaseTimeToLive", "Lease", "LeaseTimeToLiveResponse"),
  authStatus: defineRpc("Auth/AuthStatus", "Empty", "AuthStatusResponse"),
  authenticate: defineRpc("Auth/Authenticate", "Named", "HeaderOnly"),
  userAdd: defineRpc("Auth/UserAdd", "UserAddRequest", "HeaderOnly"),
  userGrantRole: defineRpc("Auth/UserGrantRole", "GrantRoleRequest", "HeaderOnly"),
  userList: defineRpc("Auth/UserList", "Empty", "Names"),
  userGet: defineRpc("Auth/UserGet", "Named", "Names"),
  roleAdd: defineRpc("Auth/RoleAdd", "Named", "HeaderOnly"),
  roleGrantPermission: defineRpc("Auth/RoleGrantPermission", "GrantPermissionRequest", "HeaderOnly"),
  roleList: defineRpc("Auth/RoleList", "Empty", "Names"),
  roleGet: defineRpc("Auth/RoleGet", "Named", "RoleGetResponse"),
  watch: defineRpc("Watch/Watch", "WatchRequest", "WatchResponse"),
};

/** Returns the validated response body, or undefined if the call failed or the body is malformed. */
export function parseReply<T>(schema: z.ZodType<T>, reply: RpcReply): T | undefined {
  return reply.kind === "answer" ? schema.safeParse(reply.body).data : undefined;
}

const int64Field = z.string().regex(/^-?\d+$/);
const optionalInt64 = int64Field.nullable().default(null);
const bytesField = z.custom<Buffer>(Buffer.isBuffer);
const booleanField = z.boolean().default(false);
const stringListField = z.array(z.string()).default([]);

const header = z.object({ cluster_id: int64Field, member_id: int64Field, revision: optionalInt64 });
const kv = z.object({
  key: bytesField,
  value: bytesField.default(Buffer.alloc(0)),
  mod_revision: int64Field,
  version: optionalInt64,
  lease: optionalInt64,
});
const kvs = z.array(kv).default([]);
const member = z.object({
  ID: int64Field,
  name: z.string().default(""),
  peerURLs: stringListField,
  clientURLs: stringListField,
  isLearner: booleanField,
});

export type KeyValue = z.infer<typeof kv>;

export const HEADER_ONLY_RESPONSE = z.object({ header });
export const RANGE_RESPONSE = z.object({ header, kvs, more: booleanField });
export const MEMBER_LIST_RESPONSE = z.object({ members: z.array(member).min(1) });

/** The response to a transaction whose condition was false. Protobuf omits `succeeded` when it is false. */
export const FAILED_TXN_RESPONSE = z.object({
  header: header.extend({ revision: int64Field }),
  succeeded: z.never().optional(),
  responses: z.tuple([z.object({ response_range: z.object({ kvs }) })]),
});

export const VERSION_RESPONSE = z.object({ version: z.string() });

export const STATUS_RESPONSE = z.object({
  header,
  leader: optionalInt64,
  raftTerm: optionalInt64,
  raftAppliedIndex: optionalInt64,
  errors: stringListField,
  dbSize: optionalInt64,
  dbSizeQuota: optionalInt64,
});

export const HASH_RESPONSE = z.object({
  header,
  hash: z.number().default(0),
  hash_revision: optionalInt64,
  compact_revision: int64Field.default("0"),
});

export const WATCH_RESPONSE = z.object({
  header: header.pick({ revision: true }),
  created: booleanField,
  canceled: booleanField,
  cancel_reason: z.string().default(""),
  compact_revision: optionalInt64,
  events: z.array(z.object({ type: z.enum(["PUT", "DELETE"]).default("PUT"), kv, prev_kv: kv.optional() })).default([]),
});
