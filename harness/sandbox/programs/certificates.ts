/** Collects the certificate authorities (CAs) that this computer trusts for downloads. */
import { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { getCACertificates } from "node:tls";
import { tryOr, unique } from "../../core/index.ts";
import type { ToolHost } from "./program.ts";

/** Each names a file of CAs: for curl, for OpenSSL and Go, for Node, for Python and micromamba, and for pip. */
export const CERTIFICATE_VARIABLES: readonly string[] = [
  "CURL_CA_BUNDLE",
  "SSL_CERT_FILE",
  "NODE_EXTRA_CA_CERTS",
  "REQUESTS_CA_BUNDLE",
  "PIP_CERT",
];

/** Node leaves this folder out of the system's store if SSL_CERT_DIR is set, but curl still trusts its bundle. */
const SYSTEM_FOLDER = "/etc/ssl/certs";

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * The CAs of Node, of the system's store, and of the files and folders that the environment names, as the text of a
 * PEM file. It holds no private key, even if one of those files does. A path that cannot be read adds nothing.
 */
export function trustedCertificates(environment: ToolHost["environment"]): string {
  const folders = [SYSTEM_FOLDER, ...(environment["SSL_CERT_DIR"]?.split(delimiter) ?? [])];
  const files = [...CERTIFICATE_VARIABLES.flatMap((name) => environment[name] ?? []), ...folders.flatMap(filesIn)];

  const texts = [...getCACertificates("bundled"), ...getCACertificates("system"), ...unique(files).map(textOf)];
  const certificates = unique(texts.flatMap((text) => text.match(PEM_CERTIFICATE) ?? []));

  // OpenSSL stops reading a file at its first damaged certificate.
  const valid = certificates.map((pem) => tryOr(() => new X509Certificate(pem).toString(), ""));
  return unique(valid).join("");
}

/** The variables that make programs trust the CAs in `file`. */
export function certificateSettingsOf(file: string): Readonly<Record<string, string>> {
  return Object.fromEntries(CERTIFICATE_VARIABLES.map((name) => [name, file]));
}

function filesIn(folder: string): readonly string[] {
  return tryOr(() => readdirSync(folder), []).map((name) => join(folder, name));
}

function textOf(file: string): string {
  return tryOr(() => readFileSync(file, "utf8"), "");
}
