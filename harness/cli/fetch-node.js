/**
 * Fetches the Node that the command needs, where the project has an older one. As a dependency, it would also replace
 * `node` in the project's own npm scripts. Plain JavaScript without dependencies, since it runs under Node 20.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { isAbsolute, join } from "node:path";
import process from "node:process";

/** The system's store on Debian, Red Hat and SUSE. Node 20 has no function that reads it. */
const SYSTEM_CA_FILES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
];

/**
 * Returns the path of the binary in this npm package, which is downloaded once, with the user's npm settings.
 * @throws if the download fails, or is not the pinned one.
 */
export function fetchNode(name, { integrity, version }) {
  const cache = ownCacheFolder();
  const program = join(cache, `${name}-${version}`);
  if (existsSync(program)) return program;

  process.stderr.write(`downloading Node ${version} for Drillbook (first run only)\n`);
  const scratch = mkdtempSync(join(cache, ".unfinished-"));
  try {
    const args = ["pack", "--silent", "--pack-destination", scratch, `${name}@${version}`];
    const tarball = join(scratch, execFileSync("npm", args, { encoding: "utf8", env: npmEnvironment() }).trim());

    const digest = createHash("sha512").update(readFileSync(tarball)).digest("base64");
    if (`sha512-${digest}` !== integrity) throw new Error(`${name}@${version} has a wrong checksum`);

    execFileSync("tar", ["-xzf", tarball, "-C", scratch, "--no-same-owner", "package/bin/node"]);
    renameSync(join(scratch, "package/bin/node"), program);
    return program;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** npm ignores the CAs that curl trusts, unless NODE_EXTRA_CA_CERTS names their file. */
function npmEnvironment() {
  const { CURL_CA_BUNDLE, NODE_EXTRA_CA_CERTS, SSL_CERT_FILE } = process.env;
  const files = [NODE_EXTRA_CA_CERTS, CURL_CA_BUNDLE, SSL_CERT_FILE, ...SYSTEM_CA_FILES];
  return { ...process.env, NODE_EXTRA_CA_CERTS: files.find((file) => file && existsSync(file)) };
}

/** The cache of core/own-folder.ts. Under sudo, HOME may be another user's. */
function ownCacheFolder() {
  const isOwn = (path) => statSync(path, { throwIfNoEntry: false })?.uid === process.getuid();
  const home = () => (isOwn(homedir()) ? homedir() : userInfo().homedir);

  const { XDG_CACHE_HOME = "" } = process.env;
  const folder = join(isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : join(home(), ".cache"), "drillbook");
  mkdirSync(folder, { recursive: true, mode: 0o700 });

  if (!isOwn(folder) || (statSync(folder).mode & 0o002) !== 0) throw new Error(`another user can write ${folder}`);
  return folder;
}
