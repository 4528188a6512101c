import type { z } from "zod";
import type { Channel, Message, Rpc, RpcReply } from "./channel.ts";
import { failureOf } from "./client.ts";
import { parseReply } from "./rpc.ts";

/** How long a call that is expected to succeed may take. */
export const CALL_TIMEOUT_MS = 10_000;

/** Makes one call that is expected to succeed. @throws if it does not. */
export async function call<T>(
  channel: Channel,
  rpc: Rpc,
  request: Message,
  schema: z.ZodType<T>,
  timeoutMs = CALL_TIMEOUT_MS,
): Promise<T> {
  return bodyOf(rpc, await channel.call(rpc, request, timeoutMs), schema);
}

/** The body of a reply that is expected to be a success. @throws if it is not. */
export function bodyOf<T>(rpc: Rpc, reply: RpcReply, schema: z.ZodType<T>): T {
  const body = parseReply(schema, reply);
  if (body !== undefined) return body;
  throw new Error(`${rpc.path}: ${reply.kind === "error" ? reply.message : failureOf(reply).reason}`);
}
