/**
 * The API of Kubernetes through one of its servers, by the project's own client, and one call is one attempt: what that client sends goes
 * over connections of the harness's (http2/connections.ts), which say how far a call that failed had come and close one stream of a call
 * that is given up. Not its business: what is asked (client.ts), and what an answer means for a write (outcome.ts).
 */
import {
  CoreV1Api,
  createConfiguration,
  ResponseContext,
  ServerConfiguration,
  wrapHttpLibrary,
  type RequestContext,
} from "@kubernetes/client-node";
import { z } from "zod";
import type { NoAnswer } from "../http-exchange.ts";
import { openConnections, type Exchange, type WholeAnswer } from "../http2/connections.ts";
import type { LinkOptions, LinkRequest } from "../http2/link.ts";

/** Connections to one server. Disposing closes them; calls under way end as `closed`. */
export interface Api extends Disposable {
  /** Calls once; waits at most `timeoutMs` for the whole answer. Never throws because of the server, never retries. */
  call<T>(ask: (core: CoreV1Api) => Promise<T>, options: CallOptions): Promise<Reply<T>>;
}

export interface CallOptions {
  readonly timeoutMs: number;
  /** What the client does not say of its own; default: nothing. */
  readonly contentType?: string;
  /** Parameters that the API takes and its description does not have; default: none. */
  readonly query?: Readonly<Record<string, string>>;
}

/** Opens nothing yet: the first call makes a connection. */
export function openApi(options: LinkOptions): Api {
  const connections = openConnections(options);
  const baseServer = new ServerConfiguration(options.clientUrl, {});
  return {
    call: async (ask, { contentType, query = {}, timeoutMs }) => {
      const sent: { came: Exchange | null } = { came: null };
      const send = async (request: RequestContext): Promise<ResponseContext> => {
        if (contentType !== undefined) request.setHeaderParam("Content-Type", contentType);
        for (const [name, value] of Object.entries(query)) request.setQueryParam(name, value);
        sent.came = await connections.exchange(linkRequest(request), timeoutMs);
        if (sent.came.kind !== "whole") throw new Error(`no whole answer: ${sent.came.kind}`);
        return response(sent.came);
      };
      try {
        const configuration = createConfiguration({ baseServer, httpApi: wrapHttpLibrary({ send }) });
        const body = await ask(new CoreV1Api(configuration));
        return { kind: "answer", body };
      } catch (error) {
        // Whatever the client makes of an answer, the answer itself is at hand; before there is one only we can have failed.
        const { came } = sent;
        if (came === null) throw error;
        return came.kind === "whole" ? readRefusal(came) : came;
      }
    },
    [Symbol.dispose]: () => connections[Symbol.dispose](),
  };
}

function linkRequest(request: RequestContext): Omit<LinkRequest, "whole"> {
  const { pathname, search } = new URL(request.getUrl());
  const body = request.getBody();
  const own = Object.entries(request.getHeaders()).map(([name, value]) => [name.toLowerCase(), value] as const);
  return {
    headers: { ":method": request.getHttpMethod(), ":path": pathname + search, ...Object.fromEntries(own) },
    body: Buffer.from(typeof body === "string" ? body : "", "utf8"),
  };
}

function response({ body, headers, status }: WholeAnswer): ResponseContext {
  const type = headers["content-type"] ?? "";
  return new ResponseContext(
    status,
    { "content-type": type },
    {
      text: async () => Promise.resolve(body.toString("utf8")),
      binary: async () => Promise.resolve(body),
      stream: () => null,
    },
  );
}

// What comes of one call to the API. Not its business: what that means for a write (outcome.ts).

/** What came of one call. Data, never an exception: "not reachable" is something seen (law 5). */
export type Reply<T> =
  /** A whole answer with what was asked for. */
  | { readonly kind: "answer"; readonly body: T }
  | Refusal
  /** A whole answer that is neither; `status` is HTTP's. */
  | { readonly kind: "unreadable"; readonly status: number }
  | NoAnswer;

/** The server says no, in an object of its own (https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/status). */
export interface Refusal {
  readonly kind: "refusal";
  /** HTTP's. */
  readonly code: number;
  readonly message: string;
  /** The object that it is about, when it names one: its resource, e.g. `podtemplates`, and its name. */
  readonly about: { readonly resource: string; readonly name: string } | null;
}

const STATUS = z.object({
  kind: z.literal("Status"),
  message: z.string().optional(),
  details: z.object({ kind: z.string().optional(), name: z.string().optional() }).optional(),
});

/** Reads a whole answer that is not what was asked for. */
export function readRefusal({ body, status }: Pick<WholeAnswer, "body" | "status">): Refusal | Reply<never> {
  const said = status < 400 ? null : refusalIn(status, parsed(body.toString("utf8")));
  return said ?? { kind: "unreadable", status };
}

/** The refusal that an object is; null when it is none. */
export function refusalIn(code: number, object: unknown): Refusal | null {
  const { data } = STATUS.safeParse(object);
  if (data === undefined) return null;
  const { kind: resource, name } = data.details ?? {};
  const about = resource === undefined || name === undefined ? null : { resource, name };
  return { kind: "refusal", code, message: data.message ?? "", about };
}

/** The value of a JSON text; undefined when it is none. */
export function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}
