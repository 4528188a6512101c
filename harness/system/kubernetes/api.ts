/** Runs the official Kubernetes client over the harness's connections, which know whether a failed call was sent. */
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
import {
  openConnections,
  type Exchange,
  type LinkOptions,
  type LinkRequest,
  type WholeAnswer,
} from "../http2/connections.ts";

/** Connects on first use and never retries. Disposing ends calls in flight as `closed`. */
export interface Api extends Disposable {
  call<T>(ask: (core: CoreV1Api) => Promise<T>, options: CallOptions): Promise<Reply<T>>;
}

export interface CallOptions {
  readonly timeoutMs: number;
  readonly contentType?: string;
  /** Parameters that the OpenAPI description lacks. */
  readonly query?: Readonly<Record<string, string>>;
}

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
        // An error before any exchange is a harness bug.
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

/** Network failures are values, not exceptions (law 5). */
export type Reply<T> =
  | { readonly kind: "answer"; readonly body: T }
  | Refusal
  | { readonly kind: "unreadable"; readonly status: number }
  | NoAnswer;

/** https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/status */
export interface Refusal {
  readonly kind: "refusal";
  readonly code: number;
  readonly message: string;
  readonly about: { readonly resource: string; readonly name: string } | null;
}

const STATUS = z.object({
  kind: z.literal("Status"),
  message: z.string().optional(),
  details: z.object({ kind: z.string().optional(), name: z.string().optional() }).optional(),
});

export function readRefusal({ body, status }: Pick<WholeAnswer, "body" | "status">): Refusal | Reply<never> {
  const said = status < 400 ? null : refusalIn(status, parsed(body.toString("utf8")));
  return said ?? { kind: "unreadable", status };
}

export function refusalIn(code: number, object: unknown): Refusal | null {
  const { data } = STATUS.safeParse(object);
  if (data === undefined) return null;
  const { kind: resource, name } = data.details ?? {};
  const about = resource === undefined || name === undefined ? null : { resource, name };
  return { kind: "refusal", code, message: data.message ?? "", about };
}

export function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}
