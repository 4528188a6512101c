/** Makes certificates at the paths that a member's settings and `site.yaml` name. One CA signs them all. */
import { posix } from "node:path";
import type { Authority, CertificateSubject, Machine, Site, SiteHost } from "../../platform-api.ts";
import { listIn, namesOf, type EtcdMember } from "./member.ts";

/** The common name of every client's certificate, and so its user in etcd. */
export const CLIENT_NAME = "drillbook client";

type CertificatePaths = Pick<Site["certificates"][number], "ca" | "cert" | "key">;

/** The files of one certificate, or only of the CA. */
export interface WantedCertificate extends CertificatePaths {
  readonly subject: CertificateSubject;
}

/** The client certificate of the harness's own commands, unless the site has one on all machines. */
const OWN_CLIENT = { ca: "/etc/drillbook/ca.crt", cert: "/etc/drillbook/client.crt", key: "/etc/drillbook/client.key" };

/** The paths that `ETCDCTL_CACERT`, `ETCDCTL_CERT` and `ETCDCTL_KEY` have by default. */
export function clientPathsOf({ certificates }: Site): typeof OWN_CLIENT {
  for (const { ca, cert, key, on, usage } of certificates) {
    if (ca && cert && key && on === undefined && usage !== "server") return { ca, cert, key };
  }
  return OWN_CLIENT;
}

/** What a client's certificate must say for this member to accept it. */
export function clientSubjectOf({ service }: EtcdMember): CertificateSubject {
  const addresses = [...listIn(service, "client-cert-allowed-hostname"), ...listIn(service, "allowed-hostname")];
  return { name: CLIENT_NAME, addresses, usages: ["client"] };
}

/**
 * The certificates that `site.yaml` puts on a machine.
 * @param host undefined for the workstation.
 * @param member any member of the cluster.
 */
export function certificatesOfSite(site: Site, host: SiteHost | undefined, member: EtcdMember): WantedCertificate[] {
  const client = clientSubjectOf(member);
  const listed = site.certificates.filter(({ on }) => on?.includes(host?.name ?? "workstation") ?? true);
  const addresses = [...(client.addresses ?? []), ...(host === undefined ? [] : serverNamesOf(host))];

  const wanted = listed.map(({ ca, cert, key, usage }): WantedCertificate => {
    const subject = usage === "client" ? client : { name: client.name, addresses, ...(usage && { usages: [usage] }) };
    return { ca, cert, key, subject };
  });

  const needsOwnClient = member.client.hasTls && clientPathsOf(site) === OWN_CLIENT;
  return needsOwnClient ? [...wanted, { ...OWN_CLIENT, subject: client }] : wanted;
}

/** A member is a TLS client too: of its peers, and of itself through its HTTP gateway on loopback. */
export function certificatesOfSettings(site: Site, { host, service, workingDir }: EtcdMember): WantedCertificate[] {
  const pathOf = (setting: string): string | undefined => {
    const path = service.settings[setting];
    return path ? posix.resolve("/", workingDir, path) : undefined;
  };

  const [name = host.name] = [...listIn(service, "peer-cert-allowed-cn"), ...listIn(service, "peer-allowed-cn")];
  const allowedHosts = [...listIn(service, "peer-cert-allowed-hostname"), ...listIn(service, "peer-allowed-hostname")];
  const servers = site.sharedCertificate === true ? site.hosts : [host];
  const subject = { name, addresses: [...new Set(servers.flatMap(serverNamesOf)), ...allowedHosts] };

  return ["", "peer-", "client-", "peer-client-"].map((prefix) => ({
    ca: pathOf(`${prefix}trusted-ca-file`),
    cert: pathOf(`${prefix}cert-file`),
    key: pathOf(`${prefix}key-file`),
    subject,
  }));
}

function serverNamesOf(host: SiteHost): readonly string[] {
  return [...namesOf(host), "127.0.0.1", "localhost"];
}

export function pathsOf(certificates: readonly CertificatePaths[]): readonly string[] {
  return certificates.flatMap(({ ca, cert, key }) => [ca, cert, key]).filter((path) => path !== undefined);
}

/** Certificates that share a key file get one key, and the subject of the last. */
export async function writeCertificates(
  machine: Machine,
  certificates: readonly WantedCertificate[],
  authority: Authority,
): Promise<void> {
  for (const { ca } of certificates) {
    if (ca !== undefined) await machine.write(ca, authority.certificate);
  }

  for (const [keyPath, sharers] of Map.groupBy(certificates, ({ key }) => key)) {
    const subject = sharers.at(-1)?.subject;
    if (keyPath === undefined || subject === undefined) continue;

    const { certificate, key } = await authority.issue(subject);
    await machine.write(keyPath, key, 0o600);
    for (const { cert } of sharers) {
      if (cert !== undefined) await machine.write(cert, certificate);
    }
  }
}
