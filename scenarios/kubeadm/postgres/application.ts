import type { Application, ApplicationContext } from "drillbook";

/**
 * The database generates each item's key. If a restore resets the sequence, each failed insert advances it by only one.
 * So with 100 items to an order, the inserts fail for longer than the drill waits.
 */
const PLACE_ORDER = `
  with items as (insert into order_items (order_id) select $1::integer from generate_series(1, 100))
  insert into payments values ($1)`;

/** The tables of orders.yaml. */
export const ORDERS: Application = {
  name: "orders",
  write: async (id, context) => query(context, PLACE_ORDER, [id]),
  readAll: async (context) => query(context, "select order_id as id from order_items"),
};

/** `readAll` reads only one of the two tables. */
export const ORDERS_ARE_PAID = {
  name: "every order has its payment",
  run: `kubectl -n orders exec deploy/db -- psql -U postgres -Atc \
    'select count(*) from order_items where order_id not in (select order_id from payments)' | grep -x 0`,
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
