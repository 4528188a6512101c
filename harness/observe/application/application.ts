/** The user's application, as a drill declares it. */

/** What the functions of an application get. */
export interface ApplicationContext {
  /**
   * Where an ordinary client finds a Service of the cluster. The way there does not lead through the API server.
   * @param name `NAME.NAMESPACE`, e.g. `db.orders`.
   */
  readonly service: (name: string, port: number) => { readonly host: string; readonly port: number };
}

/** An application whose data must survive the disaster. See docs/reference/application.md. */
export interface Application {
  /** What the verdict calls it, e.g. `orders`. */
  readonly name: string;
  /**
   * Stores a new id, which fits a 32-bit integer. If it returns, the write is acknowledged. If it throws or takes over
   * 2 s, the write is unknown, and never counts as lost.
   */
  readonly write: (id: number, context: ApplicationContext) => Promise<unknown>;
  /** Returns all stored ids, also those from before the drill. It is first called before any `write`. */
  readonly readAll: (context: ApplicationContext) => Promise<Iterable<bigint | number | string>>;
}
