import { badInput, parseInput, unknownName } from "../../core/index.ts";
import { STORES } from "../store/index.ts";
import { PLATFORM_SCHEMA } from "./platform-schema.ts";
import type { Platform } from "./platform.ts";
import { refuseOldStore } from "./requirements.ts";
import { refuseUnfitSite } from "./site/refuse-unfit.ts";
import { refuseStubsOfPlatform } from "./site/stubs.ts";

/**
 * Declares a platform without starting anything. To customize an existing platform, spread it:
 * `{ ...kind(), name: "mine" }`.
 * @throws DrillError `usage` for an unknown field, a wrong value or a missing program file, with its place.
 */
export function definePlatform(platform: Platform): Platform {
  parseInput("definePlatform", PLATFORM_SCHEMA, platform);

  const [problem] = problemsOf(platform);
  if (problem !== undefined) throw badInput(`definePlatform: ${problem}`);

  refuseUnfitSite(platform);
  refuseStubsOfPlatform(platform);
  refuseOldStore(platform);
  return platform;
}

/** The mistakes that involve several fields. */
function* problemsOf(platform: Platform): Generator<string> {
  yield* machineProblems(platform);
  yield* memberProblems(platform);
  yield* podProblems(platform);
}

function* machineProblems({ addresses = {}, members, secondCluster, spares = [] }: Platform): Generator<string> {
  const names = [...members, ...spares, ...(secondCluster?.members ?? []), "workstation"];
  const duplicate = names.find((name, index) => names.indexOf(name) !== index);
  if (duplicate !== undefined) yield `members: two machines are named ${duplicate}. Rename one.`;

  for (const [name, address] of Object.entries(addresses)) {
    if (!names.includes(name)) yield `addresses: ${unknownName("machine", name, names)}`;

    const isShared = Object.values(addresses).filter((other) => other === address).length > 1;
    if (isShared) yield `addresses: two machines have ${address}.`;
  }
}

function* memberProblems({ member, store }: Platform): Generator<string> {
  const { configFile, dataDir, disk, runsAs } = member;
  const isStatefulSet = "statefulSet" in runsAs;
  const isService = "service" in runsAs && !isStatefulSet;

  if (!isStatefulSet && configFile === undefined) yield "member.configFile: is required.";
  if (!STORES[store].runsInContainers && !isService) yield `member.runsAs: ${store} must run as a service.`;
  if (disk?.bytes === undefined) return;

  const dataDirs = [dataDir, ...Object.values(member.pathsByNode ?? {}).map((paths) => paths.dataDir)];
  const holdsData = dataDirs.every((folder) => `${folder}/`.startsWith(`${disk.path}/`));
  if (!isService || !holdsData) yield "member.disk: expected a path at or above the dataDir of a service.";
}

function* podProblems({ kind, member, members, spares = [], workloadKind }: Platform): Generator<string> {
  const { apiServer, runsAs } = member;
  const hasApiServerPods = apiServer !== undefined && !("service" in apiServer);
  if ("statefulSet" in runsAs && workloadKind === "objects" && !hasApiServerPods) {
    yield "member.apiServer: expected { statefulSet } or { deployment }, since the workload writes objects.";
  }
  if (kind?.workers && !("staticPod" in runsAs)) yield "kind.workers: is for members in static pods.";

  if ("staticPod" in runsAs && spares.length > 0) yield "spares: spare machines are not supported on kind.";
  if (!("statefulSet" in runsAs)) return;

  // A StatefulSet names its pods.
  const prefix = runsAs.statefulSet;
  const isNumbered = members.every((name, index) => name === `${prefix}-${index}`);
  if (spares.length > 0 || !isNumbered) yield `members: expected ${prefix}-0, ${prefix}-1... and no spares.`;
}
