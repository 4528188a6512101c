/** Finds the certificates and keys that an installer has left on the machines. */
import { createPrivateKey, X509Certificate, type KeyObject } from "node:crypto";
import { posix } from "node:path";
import { commandFromFile, tryOr, unique } from "../../../core/index.ts";
import type { Disk, Machine } from "../../machine/index.ts";
import { findService, type SiteInstallation } from "../../site/index.ts";
import { storeOf, type Credentials, type KeyPair } from "../../store/index.ts";
import type { Platform } from "../platform.ts";
import { installationError } from "./installed-units.ts";

const PEM_CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";

/** A file with certificates, a private key, or both. */
export interface PemFile {
  readonly machine: string;
  readonly path: string;
  readonly text: string;
}

/** A certificate with which a client may be able to log in. */
export interface ClientCandidate extends Credentials {
  /** Such as `kv-1:/etc/etcd/client.crt`. */
  readonly place: string;
}

export interface InstalledCertificates extends Pick<SiteInstallation, "authorities"> {
  /** The likeliest first: a client's own certificate comes before one that a member uses. */
  readonly clients: readonly ClientCandidate[];
}

interface ParsedFile extends PemFile {
  /** A certificate, and then any others of its chain or bundle. */
  readonly certificates: readonly X509Certificate[];
  readonly key: KeyObject | undefined;
}

/**
 * Searches the whole disk, since no setting of a member names a client's certificate or the key of a CA.
 * @param knownPaths are read too, even if they are symlinks or in a directory that the search skips.
 */
export async function readPemFiles(
  machine: Machine,
  disk: Disk,
  knownPaths: readonly string[],
): Promise<readonly PemFile[]> {
  const output = await machine.run(commandFromFile(new URL("find-pem-files.sh", import.meta.url)));
  const paths = unique([...output.split("\n").filter(Boolean).toSorted(), ...knownPaths]);

  return paths.flatMap((path) => tryOr(() => [{ machine: machine.name, path, text: disk.readText(path) }], []));
}

/** Selects what belongs to the cluster. @param platform that of the installed machines. */
export function selectCertificates(pemFiles: readonly PemFile[], platform: Platform): InstalledCertificates {
  const files = pemFiles.map(parsePemFile);
  const namedBy = (...settings: readonly string[]): readonly ParsedFile[] => filesOfSettings(files, platform, settings);

  const serverFiles = namedBy("cert-file");
  const memberFiles = namedBy("cert-file", "peer-cert-file");
  const everyCertificate = files.flatMap(({ certificates }) => certificates);
  const trusted = namedBy("trusted-ca-file").flatMap(({ certificates }) => certificates);

  const serverIssuers = issuersOf(leavesOf(serverFiles), everyCertificate);
  const authority = pemOf([...serverIssuers, ...trusted]);

  // A member without a trusted CA asks for no certificate, so any will do.
  const isAccepted = (certificate: X509Certificate): boolean =>
    trusted.length === 0 || (isForClients(certificate) && isTrusted(certificate, trusted, everyCertificate));
  const rankOf = (file: ParsedFile): number => {
    const isOfMember = leavesOf(memberFiles).some(({ raw }) => file.certificates[0]?.raw.equals(raw));
    return file.certificates[0]?.ca ? 2 : Number(isOfMember);
  };

  const clients = files
    .filter(({ certificates: [certificate] }) => certificate !== undefined && isAccepted(certificate))
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .flatMap((file) => {
      const pair = keyPairOf(file.certificates, files);
      return pair === undefined ? [] : { ...pair, authority, place: `${file.machine}:${file.path}` };
    });

  const memberIssuers = issuersOf(leavesOf(memberFiles), everyCertificate);
  const authorities = memberIssuers.flatMap((issuer) => keyPairOf([issuer], files) ?? []);
  return { clients: withoutCopies(clients), authorities: withoutCopies(authorities) };
}

/** @throws DrillError `environment` if a member's certificate has only names. The drill's clients connect by address. */
export function requireAddressesInCertificates(pemFiles: readonly PemFile[], platform: Platform): void {
  for (const { certificates, machine, path } of filesOfSettings(pemFiles.map(parsePemFile), platform, ["cert-file"])) {
    const address = platform.addresses?.[machine];
    if (address === undefined || certificates[0]?.checkIP(address) !== undefined) continue;

    throw installationError([
      `the certificate ${machine}:${path} is not valid for ${address}, at which the drill's clients connect.`,
      "Add each host's address to its certificate, for example through the installer's variables.",
    ]);
  }
}

function parsePemFile(file: PemFile): ParsedFile {
  const pems: readonly string[] = file.text.match(PEM_CERTIFICATES) ?? [];
  const certificates = pems.flatMap((pem) => tryOr(() => [new X509Certificate(pem)], []));

  // Without a passphrase, OpenSSL would ask for one on the terminal.
  const key = tryOr(() => createPrivateKey({ key: file.text, passphrase: "" }), undefined);
  return { ...file, certificates, key };
}

/** The paths that the members' settings name, for example with `cert-file`. */
export function pathsOfSettings(platform: Platform, settings: readonly string[]): readonly Omit<PemFile, "text">[] {
  const hosts = platform.site?.hosts ?? [];

  return hosts.flatMap((host) => {
    const service = findService(host, storeOf(platform).program);
    const workingDir = service?.directives["WorkingDirectory"]?.at(-1)?.replace(/^-/, "") ?? "/";
    const paths = settings.flatMap((setting) => service?.settings[setting] || []);

    return paths.map((path) => ({ machine: host.name, path: posix.resolve("/", workingDir, path) }));
  });
}

function filesOfSettings(
  files: readonly ParsedFile[],
  platform: Platform,
  settings: readonly string[],
): readonly ParsedFile[] {
  const named = pathsOfSettings(platform, settings);
  return files.filter((file) => named.some(({ machine, path }) => file.machine === machine && file.path === path));
}

function leavesOf(files: readonly ParsedFile[]): readonly X509Certificate[] {
  return files.flatMap(({ certificates }) => certificates.slice(0, 1));
}

/** The certificates that have signed these, directly or through others. A self-signed one is its own issuer. */
function issuersOf(certificates: readonly X509Certificate[], known: readonly X509Certificate[]): X509Certificate[] {
  const issuers = new Set<X509Certificate>();
  const addIssuersOf = (certificate: X509Certificate): void => {
    for (const issuer of known) {
      if (issuers.has(issuer) || !isSignedBy(certificate, issuer)) continue;

      issuers.add(issuer);
      addIssuersOf(issuer);
    }
  };

  for (const certificate of certificates) addIssuersOf(certificate);
  return [...issuers];
}

function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.issuer === issuer.subject && tryOr(() => certificate.verify(issuer.publicKey), false);
}

function isTrusted(
  certificate: X509Certificate,
  trusted: readonly X509Certificate[],
  known: readonly X509Certificate[],
): boolean {
  return issuersOf([certificate], known).some((issuer) => trusted.includes(issuer));
}

/** A certificate without extended key usages may be used for anything. */
function isForClients(certificate: X509Certificate): boolean {
  const usages: readonly string[] | undefined = certificate.keyUsage;
  return usages?.includes(CLIENT_AUTH) ?? true;
}

/** The key may be in another file, or on another machine. */
function keyPairOf(chain: readonly X509Certificate[], files: readonly ParsedFile[]): KeyPair | undefined {
  const [certificate] = chain;
  const key = files.find((file) => file.key !== undefined && certificate?.checkPrivateKey(file.key))?.key;
  if (key === undefined) return undefined;

  return { certificate: pemOf(chain), key: key.export({ type: "pkcs8", format: "pem" }).toString() };
}

function pemOf(certificates: readonly X509Certificate[]): string {
  return unique(certificates.map(String)).join("");
}

function withoutCopies<Pair extends KeyPair>(pairs: readonly Pair[]): readonly Pair[] {
  return pairs.filter((pair) => pair === pairs.find(({ certificate }) => certificate === pair.certificate));
}
