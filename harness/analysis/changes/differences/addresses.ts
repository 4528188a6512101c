/** Addresses at which a member no longer answers, and certificates that end soon. */
import { plural } from "../../../core/index.ts";
import { entriesOf, hostName, type Endpoint } from "../../../ledger/index.ts";
import { stepsThatWrote } from "../file-history.ts";
import type { MemberState, RecordedRun } from "../recorded-run.ts";
import { stepsThatSet } from "../setting-history.ts";
import { isSameValue } from "../settings.ts";
import { onHost, type ComparedMachine, type Difference } from "./difference.ts";

const DAY_MS = 86_400_000;
/** `openssl x509` gives 30 days unless it is told otherwise. Nobody renews by hand that often. */
const SHORT_CERTIFICATE_DAYS = 90;

const REASON_BY_ANSWER: Readonly<Record<Endpoint["answer"], string>> = {
  "no-connection": "the connection fails",
  "wrong-name": "the certificate is not valid for that address",
  untrusted: "the certificate is not trusted",
  "without-tls": "the TLS handshake fails",
  verified: "that address now requires TLS",
};

export function* addressDifferences(machine: ComparedMachine, run: RecordedRun): Generator<Difference> {
  const { models, node, now } = machine;
  const model = models.find(({ endpoints }) => endpoints?.some(isAnswering));
  if (model?.endpoints === undefined || now.endpoints === undefined) return;

  const oldEndpoints = model.endpoints.filter(isAnswering);
  for (const old of oldEndpoints) {
    const host = hostNow(old.host, model.node, machine, run);
    // The machine has given up this address, or never had it.
    if (old.hostKind !== "name" && !now.addresses?.includes(host)) continue;

    const probed = now.endpoints.find((endpoint) => endpoint.host === host && endpoint.port === old.port);
    const endpoint = probed ?? { ...old, host, answer: "no-connection" };
    if (endpoint.answer === old.answer) continue;

    const reason = REASON_BY_ANSWER[endpoint.answer];
    const text = onHost(run, node, `${host}:${old.port} is no longer reachable, because ${reason}`);
    yield { ...lostAddress(endpoint, machine, run), text };
  }

  if (!oldEndpoints.some(({ hostKind }) => hostKind === "advertised")) return;
  for (const endpoint of now.endpoints) {
    if (endpoint.hostKind !== "advertised" || isAnswering(endpoint)) continue;

    const address = `${endpoint.host}:${endpoint.port}`;
    const text = `${hostName(run.ledger, node)} sends clients to ${address}, but ${REASON_BY_ANSWER[endpoint.answer]}`;
    yield { ...lostAddress(endpoint, machine, run), text };
  }
}

function isAnswering({ answer }: Endpoint): boolean {
  return answer === "verified" || answer === "without-tls";
}

/** What a host of `modelNode` before the fault is on this machine now. */
function hostNow(host: string, modelNode: string, { node }: ComparedMachine, { ledger }: RecordedRun): string {
  if (host === modelNode) return node;
  if (host !== entriesOf(ledger, "node").find((entry) => entry.node === modelNode)?.address) return host;
  return (
    [...entriesOf(ledger, "node"), ...entriesOf(ledger, "node-moved")].findLast((entry) => entry.node === node)
      ?.address ?? host
  );
}

function lostAddress(
  { answer, host, hostKind, port }: Endpoint,
  { node, now }: ComparedMachine,
  run: RecordedRun,
): Omit<Difference, "text"> {
  // It was the platform's choice to put the host's names into the certificate. No client is known to use them.
  const common = { kind: "address-lost", name: `${host}:${port}`, node, isHarmful: hostKind !== "name" } as const;
  const states = entriesOf(run.ledger, "member-state").filter(
    (state) => state.node === node && state.startedAtMs <= now.atMs,
  );
  const member = states.at(-1);

  if (answer === "wrong-name" || answer === "untrusted") {
    const path = member?.tlsFiles.find(({ setting }) => setting === "cert-file")?.path;
    return { ...common, path, steps: path === undefined ? [] : stepsThatWrote(run, { node, path }) };
  }

  // If no such setting has changed, something else is in the way, such as a firewall.
  const settings =
    hostKind === "advertised" ? ["advertise-client-urls"] : ["listen-client-urls", "listen-metrics-urls"];
  const setting = settings.find((name) => !isSameValue(name, states[0]?.settings[name], member?.settings[name]));
  if (setting === undefined || member === undefined) return { ...common, steps: [] };
  return { ...common, setting, steps: stepsThatSet(run, member, setting) };
}

export function* shortCertificates(run: RecordedRun): Generator<Difference> {
  const states = entriesOf(run.ledger, "member-state");

  for (const node of run.nodes) {
    const member = states.findLast((state) => state.node === node);
    if (member !== undefined) yield* shortCertificatesOf(member, run);
  }
}

function* shortCertificatesOf(member: MemberState, run: RecordedRun): Generator<Difference> {
  const { node, startedAtMs, tlsFiles } = member;
  const oldFiles = entriesOf(run.ledger, "member-state").flatMap((state) =>
    state.when === "before" ? state.tlsFiles : [],
  );

  for (const { certificate, path } of tlsFiles) {
    if (certificate === null || oldFiles.some((old) => old.certificate?.fingerprint === certificate.fingerprint)) {
      continue;
    }

    const days = Math.round((certificate.validUntilMs - startedAtMs) / DAY_MS);
    const steps = stepsThatWrote(run, { node, path });
    const wasExpired = certificate.validUntilMs < startedAtMs;
    if (wasExpired || days >= SHORT_CERTIFICATE_DAYS || steps.length === 0) continue;

    const text = onHost(run, node, `the new certificate ${path} is valid for only ${plural(days, "day")}`);
    yield { kind: "short-certificate", name: path, node, path, text, isHarmful: false, steps };
  }
}
