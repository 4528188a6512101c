/** A real API server on kine and dqlite. */
import { afterAll } from "vitest";
import { startTestCluster, type TestCluster } from "../../../../fixtures/helpers/live/etcd-cluster.ts";
import { platformProgramsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { storeContract } from "../../../../fixtures/contracts/store.ts";
import { microk8s } from "../../../platforms/microk8s/microk8s.ts";
import { storeOf } from "../stores.ts";

const platform = microk8s({ members: 1 });
const cleanup = new AsyncDisposableStack();
afterAll(async () => cleanup.disposeAsync());

let started: Promise<TestCluster> | undefined;

storeContract(storeOf(platform), async (context) => {
  const programs = await platformProgramsOrSkip(context, platform);
  started ??= startTestCluster(platform, { cleanup, programs });
  return started;
});
