/** Checks the files of `snap download`, and unpacks them into the cache. Nothing in them runs on the host. */
import { createHash } from "node:crypto";
import { createReadStream, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { parse } from "yaml";
import { z } from "zod";
import { badInput, fileHash, pathForDisplay, tryOr, type DrillError } from "../../core/index.ts";
import { ensureCachedFolder } from "./cache.ts";
import { outputOf, runCommand, type CommandResult } from "./command.ts";
import { localHost, RELEASE_ARCH } from "./program.ts";
import { resolvePrograms, type ResolveOptions } from "./resolve.ts";

/** The two files of a snap, as `snap download` writes them. */
export interface SnapFiles {
  /** The path of the snap itself, such as `microk8s_8474.snap`. */
  readonly snap: string;
  /** The path of the base snap whose libraries it uses, such as `core22_2133.snap`. */
  readonly base: string;
}

/** A classic snap for a platform's machines. Its paths are absolute. */
export interface Snap extends SnapFiles {
  /** The name that the snap must have, such as `microk8s`. */
  readonly name: string;
}

export interface UnpackedSnap {
  readonly name: string;
  readonly version: string;
  /** The digest of its file. */
  readonly sha256: string;
  /** Where its contents are on the host. */
  readonly folder: string;
}

/** From https://snapcraft.io/docs/the-snap-format. */
const METADATA_SCHEMA = z.object({
  name: z.string().regex(/^[a-z\d][a-z\d-]{0,39}$/),
  version: z.string().regex(/^[\w:.+~-]{1,32}$/),
  architectures: z.array(z.string()).default(["all"]),
  base: z.string().default("core"),
  confinement: z.string().default("strict"),
});

interface SnapFile extends z.infer<typeof METADATA_SCHEMA> {
  readonly file: string;
}

type Unsquashfs = (...args: string[]) => Promise<CommandResult>;

/**
 * Returns the snap and its base.
 * @throws DrillError `usage` for a missing or damaged file, a strict snap, and a wrong name, base or architecture.
 */
export async function unpackSnaps(request: Snap, options: ResolveOptions): Promise<readonly UnpackedSnap[]> {
  const { machine: host = localHost(), progress, signal } = options;
  const [program] = await resolvePrograms(["unsquashfs"], { machine: host, progress, signal });
  const unsquashfs: Unsquashfs = async (...args) => runCommand(host, program?.path ?? "", args, { signal });

  const snap = await readMetadata(request.snap, unsquashfs);
  const base = await readMetadata(request.base, unsquashfs);
  refuseUnfit(request.name, snap, base);

  const unpacked: UnpackedSnap[] = [];
  for (const { file, name, version } of [snap, base]) {
    const sha256 = await fileHash(file);

    const cached = await ensureCachedFolder(host, `snap-${name}-${sha256}`, async (folder) => {
      progress(`unpacking ${shown(file)} into Drillbook's cache`);
      await verifyAgainstAssertion(file);

      // A base snap has device files there, which only root could create.
      const result = await unsquashfs("-no-xattrs", "-dest", join(folder, "root"), "-excludes", file, "dev");
      if (!result.ok) throw damaged(file, result.error);

      outputOf("find", await runCommand(host, "find", [join(folder, "root"), ...MAKE_HARMLESS], { signal }));
    });
    unpacked.push({ name, version, sha256, folder: join(cached, "root") });
  }
  return unpacked;
}

/**
 * Arguments of find(1). A device file would open the host's disks to a machine, and a setuid program would have the
 * rights of whoever unpacked it. Symlinks can stay, since only a machine follows them, within its own root.
 */
const MAKE_HARMLESS = "-type b,c,p,s -delete -o -type d,f -exec chmod a-s,u+rwX,go-w {} +".split(" ");

async function readMetadata(file: string, unsquashfs: Unsquashfs): Promise<SnapFile> {
  const isFile = tryOr(() => statSync(file).isFile(), false);
  if (!isFile) throw badInput(`There is no snap file ${shown(file)}. Get it with \`snap download\`.`);

  // This follows symlinks only inside the archive.
  const result = await unsquashfs("-cat", file, "meta/snap.yaml");
  if (!result.ok) throw damaged(file, result.error);

  // With this schema, a version such as 1.30 stays a text.
  const document: unknown = tryOr(() => parse(result.stdout, { schema: "failsafe" }), undefined);
  const metadata = METADATA_SCHEMA.safeParse(document);
  if (!metadata.success) throw damaged(file, "meta/snap.yaml has no valid name and version");

  return { ...metadata.data, file };
}

function refuseUnfit(name: string, snap: SnapFile, base: SnapFile): void {
  if (base.name === name && snap.name !== name) {
    throw badInput(
      `${shown(base.file)} is the snap ${name}, and ${shown(snap.file)} is not. Swap the files of snap and base.`,
    );
  }
  if (snap.name !== name) {
    throw badInput(`${shown(snap.file)} is the snap ${snap.name}, not ${name}. Run \`snap download ${name}\`.`);
  }
  if (snap.confinement !== "classic") {
    throw badInput(
      `${shown(snap.file)} has ${snap.confinement} confinement, which needs snapd. Download a classic snap, from a channel without "-strict" in its name.`,
    );
  }
  if (base.name !== snap.base) {
    throw badInput(
      `${shown(base.file)} is the snap ${base.name}, but ${name} ${snap.version} needs the base ${snap.base}. Run \`snap download ${snap.base}\`.`,
    );
  }

  for (const { architectures, file } of [snap, base]) {
    if (architectures.some((architecture) => ["all", RELEASE_ARCH].includes(architecture))) continue;

    throw badInput(
      `${shown(file)} is built for ${architectures.join(" and ")}, but this host is ${RELEASE_ARCH ?? process.arch}. Download it on a computer with this host's architecture.`,
    );
  }
}

/** SquashFS has no checksum of its own. `snap download` writes the store's digest into a second file. */
async function verifyAgainstAssertion(file: string): Promise<void> {
  const assertionFile = `${file.replace(/\.snap$/, "")}.assert`;
  const assertion = tryOr(() => readFileSync(assertionFile, "utf8"), "");
  const expectedDigest = /^snap-sha3-384: (\S+)$/m.exec(assertion)?.[1];
  if (expectedDigest === undefined) return;

  const hash = createHash("sha3-384");
  await pipeline(createReadStream(file), hash);
  if (hash.digest("base64url") !== expectedDigest) throw damaged(file, `${shown(assertionFile)} has another digest`);
}

function damaged(file: string, reason: string): DrillError {
  return badInput(`${shown(file)} is damaged, or is not a snap (${reason}). Download it again.`);
}

function shown(file: string): string {
  return pathForDisplay(file, process.cwd());
}
