/** Reads and replaces the certificates that a platform's `pki` lists. */
import { X509Certificate } from "node:crypto";
import { tryOr } from "../core/index.ts";
import type { Disk } from "../machine/index.ts";
import { parseKubeconfig } from "../store/index.ts";

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n?/;
const EMBEDDED_CERTIFICATE = /(?<=client-certificate-data: )\S+/;

export interface CertificateFile {
  readonly path: string;
  /** The first one of a PEM file, or the user's of a kubeconfig. */
  readonly certificate: X509Certificate;
}

/** Leaves out a file that is missing, or holds no certificate. */
export function readCertificates(disk: Pick<Disk, "readText">, paths: readonly string[]): readonly CertificateFile[] {
  const read = (path: string): CertificateFile => {
    const text = disk.readText(path);
    const pem = PEM_CERTIFICATE.exec(text)?.[0] ?? parseKubeconfig(text).certificate;
    return { path, certificate: new X509Certificate(pem) };
  };

  return paths.flatMap((path) => tryOr(() => [read(path)], []));
}

/** Returns a file's text with another certificate. Its key and its CA stay. */
export function withCertificate(text: string, pem: string): string {
  return text.replace(PEM_CERTIFICATE, pem).replace(EMBEDDED_CERTIFICATE, btoa(pem));
}
