import type { z } from "zod";
import type { Channel, Message, Rpc } from "./channel.ts";
import { failureOf } from "./client.ts";
import { parseReply } from "./rpc.ts";

const TIMEOUT_MS = 10_000;

/** Makes one call that is expected to succeed. @throws if it does not. */
export async function call<T>(
  channel: Channel,
  rpc: Rpc,
  request: Message,
  schema: z.ZodType<T>,
  timeoutMs = TIMEOUT_MS,
): Promise<T> {
  const reply = await channel.call(rpc, request, timeoutMs);
  const body = parseReply(schema, reply);
  if (body !== undefined) return body;
  throw new Error(`${rpc.path}: ${reply.kind === "error" ? reply.message : failureOf(reply).reason}`);
}
