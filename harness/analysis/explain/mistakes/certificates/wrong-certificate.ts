import { historyOf, isWrite, lastEditOf, originOf, stepsOf } from "../../../changes/index.ts";
import { listOf, unique } from "../../../../core/index.ts";
import { entriesOf, hostName, listHosts, type StepEntry, type TlsFile } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import { membersOf, startedMembers, type StartedMember } from "../../facts/members.ts";
import { shorten, loggedProblemsOf } from "../../facts/member-problems.ts";
import type { Mistake } from "../mistake.ts";
import { pasteableAddress } from "../pasteable.ts";
import { SECURITY } from "../sources.ts";
import { certificateForOldAddress } from "./certificate-for-old-address.ts";

interface Defect {
  /** The end of a sentence that begins with "a certificate that", e.g. `is not signed by its trusted CA`. */
  readonly problem: string;
  readonly fix?: string;
}

export const wrongCertificate: Mistake = {
  id: "wrong-certificate",
  source: SECURITY,
  followsFrom: [certificateForOldAddress],

  find(run) {
    const found = startedMembers(run).flatMap((member) =>
      member.start.tlsFiles.flatMap((file) => {
        const defect = defectOf(run, member, file);
        return defect === undefined ? [] : [{ ...defect, member, steps: stepsBehind(run, member, file) }];
      }),
    );
    const [first] = found;
    if (first === undefined) return undefined;

    const members = unique(found.map(({ member }) => member));
    const sideEffects = sideEffectsOf(run, "address-lost").filter(
      ({ node, setting }) => !setting?.endsWith("-urls") && members.some((member) => member.node === node),
    );
    return {
      summary: `${run.program} on ${listHosts(run.ledger, members)} has a certificate that ${first.problem}.`,
      background: sideEffects.length > 0 ? blameSideEffects(sideEffects).summary : describeRefusal(run),
      sideEffects,
      steps: stepsOf(found),
      action: `left ${listHosts(run.ledger, members)} with a certificate that ${first.problem}.`,
      fix: first.fix,
    };
  },
};

function defectOf(run: FailedRun, member: StartedMember, file: TlsFile): Defect | undefined {
  const { certificate, holds, path } = file;
  if (holds !== "certificate" || certificate === null) return undefined;

  // etcd rereads the certificate for each connection, so it may no longer use the one that it started with.
  const lastWrite = historyOf(run, { node: member.node, path }).findLast(isWrite);
  if (member.isRunning && (lastWrite?.atMs ?? 0) > member.start.startedAtMs) return undefined;

  if (member.isServing) {
    const hasLostAddress = sideEffectsOf(run, "address-lost").some(({ node }) => node === member.node);
    return hasLostAddress ? missingNames(run, member, file) : undefined;
  }

  if (certificate.matchesKey === false) return { problem: "does not match its key" };

  if (certificate.validUntilMs < member.start.startedAtMs) {
    return { problem: "has expired", fix: `renew ${path} on ${hostName(run.ledger, member.node)}.` };
  }

  return newDefectOf(member, file) ?? missingNames(run, member, file);
}

/**
 * Finds a defect that the certificate did not have before the fault. An older one is evidently harmless: for example, a
 * cluster may have one CA for its servers and another for its clients.
 */
function newDefectOf({ before }: StartedMember, { certificate, setting }: TlsFile): Defect | undefined {
  if (certificate === null) return undefined;

  const old = before?.tlsFiles.find((file) => file.setting === setting)?.certificate;
  if (certificate.isTrusted === false && old?.isTrusted !== false) {
    return { problem: "is not signed by its trusted CA" };
  }

  const needsBoth = setting.startsWith("peer-") && certificate.usages.length < 2;
  const lacksUsage = needsBoth || !certificate.usages.includes("server");
  if (!lacksUsage || certificate.fingerprint === old?.fingerprint) return undefined;

  return { problem: "is not valid for both server and client authentication" };
}

function missingNames(run: FailedRun, member: StartedMember, { certificate, setting }: TlsFile): Defect | undefined {
  const { before, node, start } = member;
  const names = certificate?.names ?? [];
  const old = before?.tlsFiles.find((file) => file.setting === setting)?.certificate;
  if (old?.fingerprint === certificate?.fingerprint && !hasMoved(run, node)) return undefined;

  const settings = setting.startsWith("peer-")
    ? ["initial-advertise-peer-urls"]
    : ["advertise-client-urls", "listen-client-urls"];
  const urls = settings.flatMap((name) => start.settings[name]?.split(",") ?? []);
  const hosts = unique(urls.flatMap((url) => URL.parse(url)?.hostname ?? [])).filter((host) => host !== "0.0.0.0");
  const missing = hosts.filter((host) => !names.includes(host));
  if (missing.length === 0) return undefined;

  const wanted = unique([...hosts, ...(old?.names ?? [])].map(toAltName));
  return {
    problem: `is not valid for ${listOf(missing)}`,
    fix: `issue each member a certificate for its own names. On ${hostName(run.ledger, node)}: subjectAltName=${wanted.join()}.`,
  };
}

function toAltName(host: string): string {
  return /^[\d.]+$|:/.test(host) ? `IP:${pasteableAddress(host)}` : `DNS:${host}`;
}

function hasMoved({ ledger }: FailedRun, node: string): boolean {
  return entriesOf(ledger, "node-moved").some((move) => move.node === node);
}

/** A certificate that suits another member was wrongly copied. Any other was wrongly issued. */
function stepsBehind(run: FailedRun, { node, start }: StartedMember, file: TlsFile): readonly StepEntry[] {
  const { certificate, path } = file;
  if (certificate?.matchesKey === false) {
    const ownFiles = start.tlsFiles.filter(({ holds }) => holds !== "authority");
    return stepsOf(ownFiles.map((own) => lastEditOf(run, { node, path: own.path, atMs: start.startedAtMs })));
  }

  const write = historyOf(run, { node, path, atMs: start.startedAtMs }).findLast(isWrite);
  const suitsAnother = entriesOf(run.ledger, "node").some(
    (other) => other.node !== node && certificate?.names.includes(other.address),
  );
  return stepsOf([write && !suitsAnother ? originOf(run, write) : write]);
}

/** Quotes the latest TLS error from any member's log, because it is usually the peers that log why they refuse. */
function describeRefusal(run: FailedRun): string | undefined {
  const problems = membersOf(run).flatMap((member) => loggedProblemsOf(run, member));
  const refusals = problems.filter(({ error }) => /^tls: |x509/.test(error ?? ""));

  // Use the latest error, because an earlier one may still be about the old certificate.
  const reason = refusals.toSorted((first, second) => first.lastAtMs - second.lastAtMs).at(-1)?.error ?? undefined;
  return reason === undefined ? undefined : `${run.program} logged: "${shorten(reason)}".`;
}
