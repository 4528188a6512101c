/** The change log's entries about members, units and the cluster. Their `atMs` is when they were recorded, which may be much later. */
import { z } from "zod";
import { dataPart } from "./file-entries.ts";
import { atMs, decimal, id, taggedSchemas, text, type Infer } from "./parts.ts";
import { authored, marked, safe, setting } from "./privacy.ts";

/** As a flag without its dashes, e.g. `data-dir`. */
export const settingName = marked(text, (name) => (/^[a-z][a-z\d-]*$/.test(name) ? "safe" : "setting"));

/** What a member has found at a path. */
const foundFile = {
  /** The path on the machine, without links. In a container, the setting may name another path. */
  path: setting,
  /** A user's name, or else the number. Null if nothing is there. */
  owner: setting.nullable(),
  /** What the member's user may not use: the path itself, a folder above it, or a file in it. */
  denied: z.strictObject({ path: setting, owner: setting, mode: id }).nullable(),
};

const certificate = z.strictObject({
  /** The DNS names and IP addresses for which it is valid. */
  names: z.array(setting),
  subject: setting,
  issuer: setting,
  /** Equal for equal certificates. */
  fingerprint: safe,
  /** On the run's clock, so mostly negative. */
  validFromMs: atMs,
  validUntilMs: atMs,
  /** What its extended key usage allows. Both, if it has none. */
  usages: z.array(z.enum(["server", "client"])),
  /** Whether it belongs to the key that the settings name for it. Null for a CA, or without a key. */
  matchesKey: z.boolean().nullable(),
  /** Whether a CA that the settings name for it has signed it. Null for a CA, or without one. */
  isTrusted: z.boolean().nullable(),
});

const tlsFile = z.strictObject({
  setting: settingName,
  holds: z.enum(["certificate", "key", "authority"]),
  ...foundFile,
  /** The file's first certificate. Null for a key, or if it has none. */
  certificate: certificate.nullable(),
});
/** A certificate, key or CA that a member's settings name. */
export type TlsFile = Infer<typeof tlsFile>;

const dataDirectory = z.strictObject({
  ...foundFile,
  /** `empty`: it had no log of the store, so the member starts as a new one. What the member has made itself is ignored. */
  found: z.enum(["missing", "empty", "data"]),
  /** Set if the folder has some of the store's files, and none of this part. */
  lacks: dataPart.exactOptional(),
  /** Set if the folder is on no volume of the member's container. `path` then is the container's. */
  isInContainer: z.literal(true).exactOptional(),
  /** In the form of a member's status. Null without data, or if the store has none. */
  clusterId: decimal.nullable(),
  memberId: decimal.nullable(),
  /** The newest revision in the database. It is read just after the start, so the member may have added some. */
  revision: decimal.nullable(),
  /** Those of the members that the database lists. Only etcd has them. */
  peerUrls: z.array(setting).exactOptional(),
});
/** A data directory as its member has found it. */
export type DataDirectory = Infer<typeof dataDirectory>;

const keyComparison = z.strictObject({
  /** How many keys the existing member has. Each of them counts at most once in the next three fields. */
  expected: id,
  missing: id,
  /** Another lease counts as another value. */
  otherValue: id,
  otherRevision: id,
  /** How many keys only the new member has. */
  extra: id,
});
/** How the keys of a new member differ from those of an existing one. */
export type KeyComparison = Infer<typeof keyComparison>;

export const MEMBER_ENTRIES = taggedSchemas("kind", { atMs })({
  /**
   * A member before the backup and the fault, and at each later start. A start that finds the same as the one before
   * has only its `process` entry, as stops and exits have.
   */
  "member-state": {
    when: z.enum(["before", "start"]),
    node: safe,
    process: setting,
    /** When the process was forked, give or take 5 ms. */
    startedAtMs: atMs,
    /** A user's name, or else the number. */
    user: setting,
    /** The account that the service names, if that is only another name of root, as on machines with one user ID. */
    aliasOfRoot: setting.exactOptional(),
    /** The settings in effect, from flags, variables and the configuration file. */
    settings: z.record(settingName, setting),
    /** The flags and variables that have no effect, because there is a configuration file. */
    ignoredSettings: z.record(settingName, setting),
    /** The unit, its drop-ins and environment files, or the manifest; then the configuration file. Each with the settings in effect that it gives. */
    settingFiles: z.array(z.strictObject({ path: setting, names: z.array(settingName) })),
    tlsFiles: z.array(tlsFile),
    /** Null if the settings are not known, or the directory could not be read. */
    data: dataDirectory.nullable(),
  },
  /** A kind of warning or error that a log did not have before the fault. It is recorded again as its count grows. */
  trouble: {
    /** Equal for entries of one kind, also on different nodes. */
    troubleId: id,
    node: safe,
    /** Who says so. */
    source: z.enum(["member", "systemd", "kubelet"]),
    level: z.enum(["warning", "error", "fatal"]),
    /** The program's own words in the latest such line: its message, and the error that it gives as the reason. */
    message: text,
    error: text.nullable(),
    count: id,
    /** Up to a second after the first and the latest line were written. */
    firstAtMs: atMs,
    lastAtMs: atMs,
  },
  /** A service, socket or timer of systemd, or a static pod such as `kube-apiserver`, has started or stopped. */
  "unit-change": {
    changedAtMs: atMs,
    node: safe,
    /** With its suffix, e.g. `kubelet.service`. A static pod has none. */
    unit: setting,
    event: z.enum(["started", "stopped", "failed"]),
    /** Set if it is part of a restart that systemd made because of `Restart=`, or if a timer has fired for the last time. */
    isAutomatic: z.literal(true).exactOptional(),
  },
  /** When systemd has read the files of its units: at a boot, or at a `daemon-reload`. */
  "units-loaded": { node: safe, loadedAtMs: z.array(atMs) },
  /** The cluster has changed between `fromMs` and `untilMs`. Keys count unless our clients, a lease or Kubernetes changed them. */
  "cluster-change": {
    fromMs: atMs,
    untilMs: atMs,
    subject: z.enum(["member", "alarm", "authentication", "keys"]),
    /** Set if the keys are below the drill's `clientPrefixes`. Only their deletions are recorded. */
    hasClientPrefix: z.literal(true).exactOptional(),
    /** Authentication is `added` when it is enabled, and `changed` with its users and roles. */
    change: z.enum(["added", "removed", "changed"]),
    /** The member's peer URLs, or the alarm. Keys have only a count. */
    name: setting.nullable(),
    count: id,
    /** Set if the authentication is now as before the fault, as when a restore replaces an emptied store. */
    isAsAtStart: z.literal(true).exactOptional(),
  },
  /** Where members are an operator's pods: somebody other than a controller has changed an object, or run a command in a pod. */
  "object-change": {
    changedAtMs: atMs,
    change: z.enum(["created", "changed", "deleted", "entered"]),
    /** As in the API's paths, e.g. `persistentvolumeclaims`. */
    resource: setting,
    namespace: setting.nullable(),
    name: setting.nullable(),
  },
  /** A member has moved to another address of the run's network. Clients and probes use it from now on. */
  "node-moved": { node: safe, address: safe, clientUrl: safe, peerUrl: safe },
  /** A member's certificate, or one that the platform lists, at the end of the recovery. */
  certificate: {
    node: safe,
    path: setting,
    subject: setting.exactOptional(),
    names: z.array(setting),
    validUntilMs: atMs,
  },
  /** Drillbook's attempt to add a temporary member after the last restart. `node` is the machine on which it ran. */
  "new-member": {
    attempt: z.discriminatedUnion("status", [
      z.strictObject({ status: z.literal("not-tried"), reason: authored }),
      z.strictObject({ status: z.literal("failed"), node: safe, error: text }),
      z.strictObject({ status: z.literal("compared"), node: safe, keys: keyComparison }),
    ]),
  },
  /** Ends this part of the change log, and lists what it may have missed. */
  "members-watched": {
    /** Set if only the clients' own keys were watched, as on dqlite and behind an API server. */
    seesOnlyOwnKeys: z.literal(true).exactOptional(),
    gaps: z.array(
      z.strictObject({
        subject: z.enum(["starts", "units", "objects", "keys"]),
        node: safe.nullable(),
        fromMs: atMs,
        untilMs: atMs,
        reason: text,
      }),
    ),
  },
});
