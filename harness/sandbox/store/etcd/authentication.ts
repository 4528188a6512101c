/** Asks a member whether authentication is on. */
import { z } from "zod";
import type { Authentication } from "../store.ts";
import { bodyOf } from "./call.ts";
import type { Channel } from "./channel.ts";
import { RPC } from "./rpc.ts";

/** The user as whom Drillbook tries to log in on etcd 3.4. With authentication on, the member logs each attempt. */
export const PROBE_USER = "drillbook-no-such-user";

/** gRPC's code for a call that the server does not have. */
const UNIMPLEMENTED = 12;

/** etcd's answers to a login as an unknown user (etcdserver/api/v3rpc/rpctypes/error.go). */
const NOT_ENABLED = "etcdserver: authentication is not enabled";
const LOGIN_FAILED = "etcdserver: authentication failed, invalid user ID or password";

/** etcd has this metric since 3.4.8. */
const REVISION_METRIC = /^etcd_debugging_auth_revision (\S+)$/m;

const STATUS_RESPONSE = z.object({ enabled: z.boolean().default(false), authRevision: z.string().default("0") });

/** @throws if the member does not answer, or if its answer does not tell. */
export async function readAuthentication(channel: Channel, timeoutMs: number): Promise<Authentication> {
  const reply = await channel.call(RPC.authStatus, {}, timeoutMs);
  if (reply.kind === "error" && reply.code === UNIMPLEMENTED) return readWithoutStatus(channel, timeoutMs);

  const { authRevision, enabled } = bodyOf(RPC.authStatus, reply, STATUS_RESPONSE);
  return { isEnabled: enabled, revision: authRevision };
}

/** etcd 3.4 has no AuthStatus. A login changes nothing, and its refusal says whether authentication is on. */
async function readWithoutStatus(channel: Channel, timeoutMs: number): Promise<Authentication> {
  const reply = await channel.call(RPC.authenticate, { name: PROBE_USER }, timeoutMs);
  const refusal = reply.kind === "error" ? reply.message : reply.kind;
  if (refusal !== NOT_ENABLED && refusal !== LOGIN_FAILED) throw new Error(`${RPC.authenticate.path}: ${refusal}`);

  const metrics = await channel.page("/metrics", timeoutMs);
  return { isEnabled: refusal === LOGIN_FAILED, revision: REVISION_METRIC.exec(metrics ?? "")?.[1] };
}
