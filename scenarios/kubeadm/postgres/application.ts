import type { Application, ApplicationContext } from "drillbook";

/**
 * The database generates each item's key. If a restore resets the sequence, each failed insert advances it by only one.
 * So with 100 items to an order, the inserts fail for longer than the drill waits.
 */
const PLACE_ORDER = `
  with items as (insert into order_items (order_id, label) select $1::integer, 'Café ' || $1 from generate_series(1, 100))
  insert into payments values ($1)`;

/** The items of the orders that still have all 100, each with its label. */
const READ_ORDERS = `
  with intact as (
    select order_id, count(*) over (partition by order_id) from order_items where label = 'Café ' || order_id)
  select order_id as id from intact where count >= 100`;

/** The tables of orders.yaml. */
export const ORDERS: Application = {
  name: "orders",
  write: async (id, context) => query(context, PLACE_ORDER, [id]),
  readAll: async (context) => query(context, READ_ORDERS),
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
