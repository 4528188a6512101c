/** Builds the test host's kernel from Debian's source package. Nothing is installed. */
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { ensureCachedFolder } from "../../harness/sandbox/programs/cache.ts";
import { outputOf, runCommand } from "../../harness/sandbox/programs/command.ts";
import { debianReleaseOf, unpackPackages } from "../../harness/sandbox/programs/debian-packages.ts";
import type { ObtainOptions, ToolHost } from "../../harness/sandbox/programs/program.ts";

/** Debian 13's backports have the same package. */
const SOURCE = { release: "forky", packages: ["linux-source-7.2"] };
const BUILD_TOOLS = ["flex", "bison", "m4", "bc"];

/** Returns the path of the kernel, which is an ordinary program. The first build takes 15 minutes of CPU time. */
export async function ensureKernel(host: ToolHost, { progress, signal }: ObtainOptions): Promise<string> {
  const folder = await ensureCachedFolder(host, "test-host-kernel", async (outputDir) => {
    const workDir = join(outputDir, "work");
    const packagesDir = join(workDir, "packages");
    const tools = { release: debianReleaseOf(host) ?? "bookworm", packages: BUILD_TOOLS };

    for (const [name, request] of Object.entries({ source: SOURCE, tools })) {
      progress(`downloading ${request.packages.join(", ")} of Debian ${request.release}; nothing is installed`);
      const unpackedPackages = await unpackPackages(host, { ...request, folder: join(workDir, name), signal });
      for (const unpacked of unpackedPackages) {
        await cp(unpacked.folder, packagesDir, { recursive: true, verbatimSymlinks: true });
      }
    }

    progress("building User-Mode Linux, which takes about eight minutes on two cores");
    const args = [join(import.meta.dirname, "build-kernel.sh"), packagesDir, join(outputDir, "linux")];
    outputOf("The kernel's build", await runCommand(host, "sh", args, { signal, onErrorLine: progress }));

    await rm(workDir, { recursive: true });
  });

  return join(folder, "linux");
}
