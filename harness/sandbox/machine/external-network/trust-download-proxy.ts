/** Prepares a machine's disk for downloads through the proxy. No variable is needed, so sudo, ssh and units work alike. */
import { readFileSync } from "node:fs";
import { tryOr, unique } from "../../../core/index.ts";
import type { Disk } from "../disk/disk.ts";
import type { DownloadAccess } from "./download-access.ts";

/** The common name of the proxy's CA. */
export const DOWNLOAD_AUTHORITY_NAME = "Drillbook downloads";
/** OpenSSL finds a CA in a folder by `openssl x509 -subject_hash`, which depends only on the CA's name. */
const SUBJECT_HASH = "f6f14ef0";

const DEBIAN_BUNDLE = "/etc/ssl/certs/ca-certificates.crt";
const RED_HAT_BUNDLE = "/etc/pki/tls/certs/ca-bundle.crt";
/** `update-ca-certificates` and `update-ca-trust` build the bundles anew from these folders. */
const DEBIAN_ANCHOR = "/usr/local/share/ca-certificates/drillbook-downloads.crt";
const RED_HAT_ANCHOR = "/etc/pki/ca-trust/source/anchors/drillbook-downloads.crt";

/** By default, `apt-get update` only warns of a refused repository, and a later step would get the blame. */
const APT_SETTINGS = 'APT::Update::Error-Mode "any";\n';

/**
 * Makes a new machine trust the download proxy's CA. A saved disk needs no second call during the same command.
 * @param disk must show the image's files, and have a writable /usr.
 */
export async function trustDownloadProxy(disk: Disk, { authority }: Pick<DownloadAccess, "authority">): Promise<void> {
  await addAuthority(disk, authority);

  const certifiHook = readFileSync(new URL("system-certifi.py", import.meta.url), "utf8");
  for (const folder of pythonLibrariesOf(disk)) await disk.append(`${folder}/sitecustomize.py`, `\n${certifiHook}`);
  // This also reaches the pip of a Python that is installed later.
  await disk.write("/etc/xdg/pip/pip.conf", `[global]\ncert = ${DEBIAN_BUNDLE}\n`);

  if (disk.exists("/etc/apt")) await disk.write("/etc/apt/apt.conf.d/00drillbook-downloads", APT_SETTINGS);
}

async function addAuthority(disk: Disk, authority: string): Promise<void> {
  const isRedHat = disk.exists(RED_HAT_BUNDLE);
  const anchor = isRedHat ? RED_HAT_ANCHOR : DEBIAN_ANCHOR;
  await disk.write(anchor, authority);

  if (isRedHat && !disk.exists(DEBIAN_BUNDLE)) await disk.symlink(RED_HAT_BUNDLE, DEBIAN_BUNDLE);
  await disk.append(DEBIAN_BUNDLE, authority);
  await disk.symlink(anchor, `/etc/ssl/certs/${SUBJECT_HASH}.0`);
}

/** The folders of the standard library, which a virtual environment uses too. */
function pythonLibrariesOf(disk: Disk): readonly string[] {
  const folders = ["/usr/lib", "/usr/lib64", "/usr/local/lib"].flatMap((parent) => {
    const names = tryOr(() => disk.list(parent), []).filter((name) => /^python3\.\d+$/.test(name));
    return names.map((name) => disk.realPath(`${parent}/${name}`));
  });

  return unique(folders).filter((folder) => disk.exists(`${folder}/os.py`));
}
