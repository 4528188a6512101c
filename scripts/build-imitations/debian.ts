/** Builds an imitation of Debian's image with debootstrap, which needs root. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { DrillError } from "../../harness/core/index.ts";
import { runCommand } from "../../harness/sandbox/programs/command.ts";
import { debianMirrorOf, unpackPackages } from "../../harness/sandbox/programs/debian-packages.ts";
import { BASE_RELEASE } from "../../harness/sandbox/programs/docker.ts";
import { docker, type BuildContext } from "./build-steps.ts";

/** The timeout for debootstrap, which usually takes 30 to 70 s. */
const BUILD_TIMEOUT_MS = 600_000;

/** Documentation to leave out, as in Debian's official slim images. */
const EXCLUDED_DOC_GLOBS = ["doc/*", "man/*", "info/*", "locale/*"].map((name) => `./usr/share/${name}`);
const APT_CACHE_GLOBS = ["./var/lib/apt/lists/*_*", "./var/cache/apt/*.bin", "./var/cache/apt/*.deb"];

/** Accept expired release files, which archived mirrors serve. The signature is still checked. */
const APT_SETTINGS = 'Acquire::Check-Valid-Until "false";\nAcquire::Languages "none";\n';

/** As in the official image, installing a package does not start its service (invoke-rc.d(8)). */
const SERVICE_POLICY = "#!/bin/sh\nexit 101\n";

export async function buildDebian(build: BuildContext, tag: string, release: string = BASE_RELEASE): Promise<void> {
  const { engine, signal, tmpDir: workDir } = build;
  const { machine } = engine;

  // debootstrap is a shell script, so it runs without being installed.
  const [unpacked] = await unpackPackages(machine, {
    release: BASE_RELEASE,
    packages: ["debootstrap"],
    folder: workDir,
    signal,
  });
  const debootstrapDir = unpacked?.folder ?? workDir;
  const environment = { DEBOOTSTRAP_DIR: join(debootstrapDir, "usr/share/debootstrap") };

  const runOrThrow = async (file: string, ...args: readonly string[]): Promise<void> => {
    const result = await runCommand(machine, file, args, { environment, signal, timeoutMs: BUILD_TIMEOUT_MS });
    if (result.ok) return;

    // debootstrap prints errors to stdout.
    const reason = /^E: .*$/m.exec(result.stdout)?.[0] ?? result.error;
    throw new DrillError("environment", "images", `${file} failed: ${reason}`);
  };

  const rootfsDir = join(workDir, "root");
  const debootstrapPath = join(debootstrapDir, "usr/sbin/debootstrap");
  const debootstrapArgs = ["--variant=minbase", "--force-check-gpg", release, rootfsDir, debianMirrorOf(machine)];
  // Run debootstrap in its own namespaces, so that its mounts and processes go away even after a crash.
  await runOrThrow("unshare", "--mount", "--pid", "--fork", "--kill-child", debootstrapPath, ...debootstrapArgs);
  writeFileSync(join(rootfsDir, "etc/apt/apt.conf.d/50drillbook"), APT_SETTINGS);
  writeFileSync(join(rootfsDir, "usr/sbin/policy-rc.d"), SERVICE_POLICY, { mode: 0o755 });

  const archive = join(workDir, "base.tar");
  const excludeFlags = [...EXCLUDED_DOC_GLOBS, ...APT_CACHE_GLOBS].map((pattern) => `--exclude=${pattern}`);
  await runOrThrow("tar", "--create", "--file", archive, "--directory", rootfsDir, ...excludeFlags, ".");

  await docker(build, "import", archive, tag);
}
