/** Decides what becomes of the requests that machines in namespaces send to their gateway. */
import type { RunContext } from "../../../core/index.ts";
import type { Recorder } from "../../../ledger/index.ts";
import { blockedRequestRecorder } from "./blocked-requests.ts";
import type { DownloadAccess } from "./download-access.ts";
import { openDownloadGateway } from "./download-gateway.ts";
import type { Bridge } from "./firewall.ts";
import { refuseRequests } from "./refuse-requests.ts";

/** The run to which a bridge belongs. */
export interface BridgeOptions {
  readonly run: RunContext;
  readonly recorder: Recorder;
  readonly downloads?: DownloadAccess | undefined;
}

/** Serves the allowed downloads, and records and refuses all else, until the result is disposed. */
export async function watchBridge(
  bridge: Bridge,
  { downloads, recorder, run }: BridgeOptions,
): Promise<AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const { device, harnessAddress } = bridge;
  const recordBlocked = blockedRequestRecorder(run, recorder);

  const gatewayOptions = { clock: run.clock, device, recordBlocked, recorder };
  const gateway = downloads && cleanup.use(await openDownloadGateway(downloads, gatewayOptions));

  cleanup.use(
    await refuseRequests({
      device,
      isAllowed: (request) => request.address === harnessAddress || gateway?.serves(request) === true,
      record: (destination, request) => recordBlocked(gateway?.explain(request) ?? { destination }),
    }),
  );
  return cleanup.move();
}
