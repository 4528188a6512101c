/** Captures a test machine on which a site's `install` has started etcd. */
import { isIP } from "node:net";
import { unique } from "../../../core/index.ts";
import type { InstalledHost } from "../installation.ts";
import { BUILT_IN_HOST_NAMES } from "../schema.ts";
import { parseAnswer } from "./answer.ts";
import { siteHostOf } from "./expected-files.ts";
import { ownHostsOf } from "./identity.ts";

/** @param output what `unfilteredCaptureScript()` has printed on the machine. */
export function parseInstalledHost(name: string, output: string): InstalledHost {
  const answer = parseAnswer(name, output);
  const names = ownHostsOf(answer).filter((word) => isIP(word) === 0 && !word.startsWith("["));

  return {
    files: siteHostOf(answer).files,
    programs: answer.programs,
    version: answer.versions.etcd,
    installedNames: unique(names).filter((word) => !BUILT_IN_HOST_NAMES.includes(word)),
  };
}
