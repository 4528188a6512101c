/** Addresses at which a member no longer answers, and certificates that end soon. */
import { plural } from "../../core/index.ts";
import type { Endpoint, EntryOf } from "../../ledger/index.ts";
import type { Evidence } from "../evidence.ts";
import type { ComparedMachine, Difference } from "./difference.ts";
import { stepsThatSet, stepsThatWrote } from "./steps.ts";

const DAY_MS = 86_400_000;
/** `openssl x509` gives 30 days unless it is told otherwise. Nobody renews by hand that often. */
const SHORT_CERTIFICATE_DAYS = 90;

const REASON_BY_ANSWER: Readonly<Record<Endpoint["answer"], string>> = {
  "no-connection": "no connection can be made",
  "wrong-name": "the certificate is not valid for it",
  untrusted: "the certificate is not trusted",
  "without-tls": "it completes no TLS handshake",
  verified: "it demands TLS now",
};

export function* addressDifferences(machine: ComparedMachine, evidence: Evidence): Generator<Difference> {
  const { models, node, now } = machine;
  const model = models.find(({ endpoints }) => endpoints?.some(isAnswering));
  if (model?.endpoints === undefined || now.endpoints === undefined) return;

  const oldEndpoints = model.endpoints.filter(isAnswering);
  for (const old of oldEndpoints) {
    const host = hostNow(old.host, model.node, machine, evidence);
    // The machine has given up this address, or never had it.
    if (old.hostKind !== "name" && !now.addresses?.includes(host)) continue;

    const probed = now.endpoints.find((endpoint) => endpoint.host === host && endpoint.port === old.port);
    const endpoint = probed ?? { ...old, host, answer: "no-connection" };
    if (endpoint.answer === old.answer) continue;

    const text = `${node}: ${host}:${old.port} no longer answers: ${REASON_BY_ANSWER[endpoint.answer]}`;
    yield { ...lostAddress(endpoint, machine, evidence), text };
  }

  if (!oldEndpoints.some(({ hostKind }) => hostKind === "advertised")) return;
  for (const endpoint of now.endpoints) {
    if (endpoint.hostKind !== "advertised" || isAnswering(endpoint)) continue;

    const text = `${node} sends clients to ${endpoint.host}:${endpoint.port}, but ${REASON_BY_ANSWER[endpoint.answer]}`;
    yield { ...lostAddress(endpoint, machine, evidence), text };
  }
}

function isAnswering({ answer }: Endpoint): boolean {
  return answer === "verified" || answer === "without-tls";
}

/** What a host of `modelNode` before the fault is on this machine now. */
function hostNow(host: string, modelNode: string, { node }: ComparedMachine, { all }: Evidence): string {
  if (host === modelNode) return node;
  if (host !== all("node").find((entry) => entry.node === modelNode)?.address) return host;
  return [...all("node"), ...all("node-moved")].findLast((entry) => entry.node === node)?.address ?? host;
}

function lostAddress(
  { answer, host, hostKind, port }: Endpoint,
  { node, now }: ComparedMachine,
  evidence: Evidence,
): Omit<Difference, "text"> {
  // It was the platform's choice to put the host's names into the certificate. No client is known to use them.
  const common = { kind: "address-lost", name: `${host}:${port}`, node, isHarmful: hostKind !== "name" } as const;
  const states = evidence.all("member-state").filter((state) => state.node === node && state.startedAtMs <= now.atMs);
  const member = states.at(-1);

  if (answer === "wrong-name" || answer === "untrusted") {
    const path = member?.tlsFiles.find(({ setting }) => setting === "cert-file")?.path;
    return { ...common, path, steps: path === undefined ? [] : stepsThatWrote(node, path, evidence) };
  }

  // If no such setting has changed, something else is in the way, such as a firewall.
  const settings =
    hostKind === "advertised" ? ["advertise-client-urls"] : ["listen-client-urls", "listen-metrics-urls"];
  const setting = settings.find((name) => states[0]?.settings[name] !== member?.settings[name]);
  if (setting === undefined) return { ...common, steps: [] };
  return { ...common, setting, steps: stepsThatSet({ node, setting, value: member?.settings[setting] }, evidence) };
}

export function* shortCertificates(evidence: Evidence): Generator<Difference> {
  const states = evidence.all("member-state");

  for (const node of evidence.nodes) {
    const member = states.findLast((state) => state.node === node);
    if (member !== undefined) yield* shortCertificatesOf(member, evidence);
  }
}

function* shortCertificatesOf(member: EntryOf<"member-state">, evidence: Evidence): Generator<Difference> {
  const { node, startedAtMs, tlsFiles } = member;
  const oldFiles = evidence.all("member-state").flatMap((state) => (state.when === "before" ? state.tlsFiles : []));

  for (const { certificate, path } of tlsFiles) {
    if (certificate === null || oldFiles.some((old) => old.certificate?.fingerprint === certificate.fingerprint)) {
      continue;
    }

    const days = Math.round((certificate.validUntilMs - startedAtMs) / DAY_MS);
    const steps = stepsThatWrote(node, path, evidence);
    const wasExpired = certificate.validUntilMs < startedAtMs;
    if (wasExpired || days >= SHORT_CERTIFICATE_DAYS || steps.length === 0) continue;

    const text = `${node}: the new certificate ${path} lasts ${plural(days, "day")}`;
    yield { kind: "short-certificate", name: path, node, path, text, isHarmful: false, steps };
  }
}
