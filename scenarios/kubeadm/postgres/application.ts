import type { Application, ApplicationContext } from "drillbook";

/** The table `orders` of orders.yaml. */
export const ORDERS: Application = {
  name: "orders",
  write: async (id, context) => query(context, "insert into orders values ($1)", [id]),
  readAll: async (context) => query(context, "select id from orders"),
};

/** Returns the ids of the rows. */
async function query({ service }: ApplicationContext, text: string, values: number[] = []): Promise<number[]> {
  // `drillbook list` loads every drill, and needs no client.
  const { Client } = await import("pg");
  const client = new Client({ ...service("db.orders", 5432), user: "postgres" });
  await client.connect();

  try {
    const { rows } = await client.query<{ id: number }>(text, values);
    return rows.map(({ id }) => id);
  } finally {
    await client.end();
  }
}
