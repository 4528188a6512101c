import type { Application, ApplicationContext } from "drillbook";
import type { Redis } from "ioredis";

/** The set `carts` in the chart's Redis. */
export const CARTS: Application = {
  name: "carts",
  write: async (id, context) => withClient(context, async (client) => client.sadd("carts", id)),
  readAll: async (context) => withClient(context, async (client) => client.smembers("carts")),
};

async function withClient<T>({ service }: ApplicationContext, use: (client: Redis) => Promise<T>): Promise<T> {
  // `drillbook list` loads every drill, and needs no client.
  const ioredis = await import("ioredis");

  // Without retries, each call is one attempt.
  const client = new ioredis.Redis({ ...service("redis.carts", 6379), lazyConnect: true, retryStrategy: () => null });
  // The call itself rejects too.
  client.on("error", () => {});

  try {
    await client.connect();
    return await use(client);
  } finally {
    client.disconnect();
  }
}
