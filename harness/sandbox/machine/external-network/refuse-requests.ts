/**
 * Records requests to the external network, and rejects them so that their senders need not time out. The blocking
 * itself is done in firewall.ts.
 */
import { startRefuser } from "../refuser.ts";
import { parseRequest, type Request } from "./request.ts";

const PROGRAM = new URL("refuse-requests.pl", import.meta.url);

interface RefuseOptions {
  /** The bridge's network interface. */
  readonly device: string;
  readonly isAllowed: (request: Request) => boolean;
  /** Records a refused request for a host outside the drill. */
  readonly record: (destination: string, request: Request) => void;
}

/** Watches the bridge until the result is disposed. @throws DrillError `environment` if the watch fails. */
export async function refuseRequests({ device, isAllowed, record }: RefuseOptions): Promise<AsyncDisposable> {
  const answer = (line: string): "refuse" | "ignore" => {
    const request = parseRequest(Buffer.from(line, "hex"));
    if (request === undefined || isAllowed(request)) return "ignore";

    if (request.destination !== undefined) record(request.destination, request);
    return "refuse";
  };

  return startRefuser({ program: PROGRAM, argument: device, subject: "the drill's network", answer });
}
