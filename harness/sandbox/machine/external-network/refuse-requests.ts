/**
 * Records requests to the external network, and rejects them so that their senders need not time out. The blocking
 * itself is done in firewall.ts.
 */
import type { RunContext } from "../../../core/index.ts";
import type { Recorder } from "../../../ledger/index.ts";
import { startRefuser } from "../refuser.ts";
import { parseRequest, type Request } from "./request.ts";

const PROGRAM = new URL("refuse-requests.pl", import.meta.url);

interface RefuseOptions {
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** The bridge's network interface. */
  readonly device: string;
  readonly isAllowed: (request: Request) => boolean;
}

/** Watches the bridge until the result is disposed. @throws DrillError `environment` if the watch fails. */
export async function refuseRequests({ device, isAllowed, recorder, run }: RefuseOptions): Promise<AsyncDisposable> {
  const numberByDestination = new Map<string, number>();
  const record = (destination: string): void => {
    const destinationId = numberByDestination.get(destination) ?? numberByDestination.size;
    numberByDestination.set(destination, destinationId);
    recorder.record({ kind: "blocked-request", atMs: run.clock.nowMs(), destination, destinationId });
  };

  const answer = (line: string): "refuse" | "ignore" => {
    const request = parseRequest(Buffer.from(line, "hex"));
    if (request === undefined || isAllowed(request)) return "ignore";

    if (request.destination !== undefined) record(request.destination);
    return "refuse";
  };

  return startRefuser({ program: PROGRAM, argument: device, subject: "the drill's network", answer });
}
