/** The data that a cluster starts with, and the limits that depend on its size. */
import { statSync } from "node:fs";
import { formatBytes } from "../../core/index.ts";
import { findService } from "../site/index.ts";
import { storeOf, type ClusterSettings } from "../store/index.ts";
import type { Platform, StartData } from "./platform.ts";

const DEFAULT_QUOTA_BYTES = 2 ** 31;
/** A generated database is a little larger than its nominal size, and the workload needs room, too. */
const QUOTA_MARGIN = 1.1;

/** Start data, with the room that the platform has for it. */
export interface StartDataRequest extends StartData {
  readonly machines: number;
  /** False on kubeadm, where the data is generated through the API server. */
  readonly takesSnapshot: boolean;
  /** Whether generated keys are written to the running cluster, so that it needs no generated snapshot. */
  readonly isFilledAfterStart?: boolean;
  /** The version of the etcd that a site's installer has left. */
  readonly installedVersion?: string | undefined;
  readonly limit?: DataLimit | undefined;
}

interface DataLimit {
  readonly bytes: number;
  /** What the user must raise to get more room. */
  readonly setting: string;
}

/** The size of the start data. A missing backup counts as empty. */
export function startDataBytes({ gigabytes, snapshot }: StartData = {}): number {
  if (gigabytes !== undefined) return gigabytes * 1e9;

  const file = snapshot === undefined ? undefined : statSync(snapshot, { throwIfNoEntry: false });
  return file?.size ?? 0;
}

/** Undefined if the platform takes no start data. */
export function startDataRequestOf(platform: Platform): StartDataRequest | undefined {
  const { data, members, site, spares = [] } = platform;
  if (data === undefined) return undefined;

  const takesSnapshot = !("staticPod" in platform.member.runsAs);
  return {
    ...data,
    takesSnapshot,
    isFilledAfterStart: site?.install !== undefined,
    installedVersion: site?.installation && site.versions.etcd,
    machines: members.length + spares.length,
    limit: lowestLimitOf(platform),
  };
}

function lowestLimitOf(platform: Platform): DataLimit | undefined {
  const { etcdFlags = [], member, site } = platform;
  const limits: DataLimit[] = [];

  const quota = /--quota-backend-bytes=(\d+)/.exec(etcdFlags.join(" "))?.[1];
  if (quota !== undefined) {
    limits.push({ bytes: Number(quota) / QUOTA_MARGIN, setting: "--quota-backend-bytes in flags" });
  } else if ("staticPod" in member.runsAs) {
    limits.push({ bytes: DEFAULT_QUOTA_BYTES / QUOTA_MARGIN, setting: "quota-backend-bytes in etcdFlags" });
  } else if (site?.folder !== undefined) {
    for (const { settings } of site.hosts.flatMap((host) => findService(host, storeOf(platform).program) ?? [])) {
      const bytes = Number(settings["quota-backend-bytes"]) || DEFAULT_QUOTA_BYTES;
      const how = site.install === undefined ? "with --quota-backend-bytes in flags" : "in your installer's variables";
      const setting = `your site's quota of ${formatBytes(bytes)}, for example ${how}`;

      // A negative quota turns it off.
      if (bytes > 0) limits.push({ bytes: bytes / QUOTA_MARGIN, setting });
    }
  }

  // A small disk also holds the WAL, and a second copy during a restore.
  if (member.disk?.bytes !== undefined) {
    limits.push({ bytes: member.disk.bytes / 4, setting: "the size of the members' disk" });
  }

  return limits.sort((a, b) => a.bytes - b.bytes)[0];
}

/** A member applies no write while it hashes (server/storage/mvcc/kvstore.go). With 4 GB, that took two minutes. */
export function mayHash(platform: Platform): boolean {
  return startDataBytes(platform.data) <= 20e6;
}

/** Scales timeouts with the data size, because each member reads all its data at startup. */
export function timeoutsForData({ data }: Platform): Partial<ClusterSettings> {
  const bytes = startDataBytes(data);
  if (bytes === 0) return {};

  const timeoutMs = Math.round(60_000 * (1 + bytes / 1e9));
  return { steadyWithinMs: timeoutMs, convergeWithinMs: timeoutMs, restartWithinMs: timeoutMs };
}
