/**
 * The machines' end of the download proxy. It is transparent: an allowed name resolves to the gateway, which answers
 * HTTP and HTTPS in that host's name. Proxy variables would be lost under sudo and ssh, and would catch etcdctl, too.
 */
import { once } from "node:events";
import { createServer as createHttpServer, type RequestListener, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import type { SecureContext } from "node:tls";
import { callbackify } from "node:util";
import { runOnHost } from "../process/paths.ts";
import type { RecordBlocked } from "./blocked-requests.ts";
import { shortPathTo, type DownloadAccess } from "./download-access.ts";
import { certificateFor, relayDownload, type RelayOptions } from "./download-relay.ts";
import { isDownloadHost, mayBeListed, repositoriesOf, type DownloadRules } from "./download-rules.ts";
import { BLOCKED_NAME_SERVER } from "./firewall.ts";
import { DOWNLOAD_SUBNET, startNameServer } from "./name-server.ts";
import type { Request } from "./request.ts";

interface GatewayOptions extends Pick<RelayOptions, "clock" | "recordBlocked" | "recorder"> {
  /** The bridge's network interface. */
  readonly device: string;
}

/** A running gateway. */
export interface DownloadGateway extends AsyncDisposable {
  /** Whether the gateway answers this packet. */
  serves(request: Request): boolean;
  /** What to record of a refused packet. Undefined if it has nothing to do with downloads. */
  explain(request: Request): Parameters<RecordBlocked>[0] | undefined;
}

/** Call it only in a network namespace of the run's own. @throws DrillError `environment` if the routes cannot be set. */
export async function openDownloadGateway(access: DownloadAccess, options: GatewayOptions): Promise<DownloadGateway> {
  await using cleanup = new AsyncDisposableStack();
  const { rules } = access;
  const protocolByPort = protocolsOf(rules);
  cleanup.use(await routeDownloads(options.device, [...protocolByPort.keys()]));

  const socketPath = cleanup.use(shortPathTo(access.socket)).path;
  const relayOptions = { ...options, socketPath, listed: rules.downloads };
  for (const [port, protocol] of protocolByPort) {
    const server = createServer(protocol, relayOptions);
    cleanup.defer(() => server.close().closeAllConnections());
    await once(server.listen(port, "0.0.0.0"), "listening");
  }

  const nameServer = cleanup.use(await startNameServer(rules));
  const resources = cleanup.move();
  return {
    serves: ({ address, name, port }) => {
      if (name !== undefined) return address === BLOCKED_NAME_SERVER && isDownloadHost(rules, name);

      const isPing = port === 0;
      return nameServer.nameOf(address) !== undefined && (isPing || protocolByPort.has(port));
    },
    explain: ({ address, name, port }) => {
      const host = nameServer.nameOf(address);
      if (host !== undefined) return { destination: `${host}:${port}`, download: { reason: "not-allowed" } };

      if (name === undefined || !mayBeListed(rules, name)) return undefined;
      return { destination: name, download: { reason: "not-listed", listed: rules.downloads } };
    },
    [Symbol.asyncDispose]: async () => resources.disposeAsync(),
  };
}

function protocolsOf(rules: DownloadRules): ReadonlyMap<number, string> {
  const withOwnPort = repositoriesOf(rules).filter(({ port }) => port !== "");
  const ownPorts = withOwnPort.map(({ port, protocol }) => [Number(port), protocol] as const);
  return new Map([...ownPorts, [80, "http:"], [443, "https:"]]);
}

/**
 * Gives the gateway the name server's address and those that it answers with. It drops a connection to any other port
 * there. Otherwise the kernel would reset that before it is recorded, and the step would get the blame.
 */
async function routeDownloads(device: string, ports: readonly number[]): Promise<AsyncDisposable> {
  const routes = [BLOCKED_NAME_SERVER, DOWNLOAD_SUBNET].map((to) => `local ${to} dev ${device}`);
  const connections = `iif ${device} to ${DOWNLOAD_SUBNET} ipproto tcp`;
  const rules = [
    ...ports.map((port) => `priority 1 ${connections} dport ${port} lookup local`),
    `priority 2 ${connections} blackhole`,
    "priority 3 lookup local",
  ];
  // The kernel's own first rule accepts all that is sent to a local address.
  const kernelRule = "priority 0 lookup local";

  await ip([
    ...routes.map((route) => `route add ${route}`),
    ...rules.map((rule) => `rule add ${rule}`),
    `rule del ${kernelRule}`,
  ]);
  const undo = [`rule add ${kernelRule}`, ...rules.map((rule) => `rule del ${rule}`)];
  return { [Symbol.asyncDispose]: async () => ip(undo) };
}

async function ip(commands: readonly string[]): Promise<void> {
  await runOnHost("cannot route the machines' downloads", ["ip", "-batch", "-"], `${commands.join("\n")}\n`);
}

function createServer(protocol: string, options: RelayOptions): Server {
  const relay: RequestListener = (request, response) => void relayDownload(request, response, options);
  if (protocol === "http:") return createHttpServer(relay);

  const contextByName = new Map<string, Promise<SecureContext>>();
  const contextOf = async (name: string): Promise<SecureContext> => {
    const context = contextByName.get(name) ?? certificateFor(name, options);
    contextByName.set(name, context);
    return context;
  };
  return createHttpsServer({ SNICallback: callbackify(contextOf) }, relay);
}
