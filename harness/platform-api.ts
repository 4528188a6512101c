/** The part of the public API that a platform needs. The built-in platforms import only this file. */
import { z } from "zod";
import { parseInput, type OptionSchemas } from "./core/index.ts";

export { definePlatform, manifestImages } from "./sandbox/cluster/index.ts";
export type {
  Access,
  HelmChart,
  JoinToken,
  Member,
  Platform,
  SecondCluster,
  SetupContext,
} from "./sandbox/cluster/index.ts";
export { commandFromFile, DrillError, isLoopbackUrl, minorOf, readDataFile } from "./core/index.ts";
export type { SnapFiles } from "./sandbox/programs/index.ts";
export type { Machine } from "./sandbox/machine/index.ts";
export { findService, loadSite } from "./sandbox/site/index.ts";
export type { Site, SiteHost, SiteService } from "./sandbox/site/index.ts";
export { kubeconfig, makeAuthority, parseKubeconfig } from "./sandbox/store/index.ts";
export type { Authority, CertificateSubject, Credentials, KeyPair } from "./sandbox/store/index.ts";

/**
 * Validates the options of your own platform or fault, with a zod 4 schema for each option.
 * @param place The prefix for error messages, e.g. the function's name.
 * @throws DrillError `usage` that lists each invalid option, with a suggestion for misspelled names.
 */
export function parseOptions<Options extends object>(
  place: string,
  options: Options,
  schemas: OptionSchemas<Options>,
): Options {
  return parseInput(place, z.strictObject(schemas), options) as Options;
}
