/** Lists the npm packages that a bundle contains: as a CycloneDX document, and with the texts of their licences. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

interface Manifest {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression, such as `MIT` or `(MIT OR Apache-2.0)`. */
  readonly license: string;
}

interface BundledPackage extends Manifest {
  readonly folder: string;
}

/** Returns the packages that own these modules, each version once. @throws if a package declares no licence. */
export function packagesOf(moduleIds: readonly string[]): readonly BundledPackage[] {
  const folders = moduleIds.flatMap((id) => /(\/.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(id)?.[1] ?? []);
  const packages = [...new Set(folders)].toSorted().map(readPackage);

  const packageByUrl = new Map(packages.map((bundled) => [packageUrl(bundled), bundled]));
  return [...packageByUrl.values()];
}

function readPackage(folder: string): BundledPackage {
  const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

  // Old packages have a list of alternatives in `licenses`.
  const license = manifest.license ?? manifest.licenses?.map(({ type }: { type: string }) => type).join(" OR ");
  if (typeof license !== "string") {
    throw new Error(`${folder}/package.json declares no licence, so the package cannot be bundled.`);
  }

  return { name: manifest.name, version: manifest.version, license, folder };
}

export function licenceNotices(packages: readonly BundledPackage[]): string {
  return packages.map(licenceNotice).join(`\n\n${"-".repeat(80)}\n\n`);
}

function licenceNotice({ folder, license, name, version }: BundledPackage): string {
  const texts = readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isFile() && /^(licen[cs]e|notice|copying)/i.test(entry.name))
    .map((file) => readFileSync(join(folder, file.name), "utf8"));

  return [`${name} ${version} (${license})`, ...texts].join("\n\n");
}

/** See https://cyclonedx.org/docs/1.6/json/. It has no timestamp and no serial number, so builds are reproducible. */
export function billOfMaterials(application: Manifest, packages: readonly Manifest[]): object {
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: { component: componentOf("application", application) },
    components: packages.map((bundled) => componentOf("library", bundled)),
  };
}

function componentOf(type: "application" | "library", manifest: Manifest): object {
  const { license, name, version } = manifest;
  const purl = packageUrl(manifest);

  return { type, "bom-ref": purl, name, version, purl, licenses: [{ expression: license }] };
}

function packageUrl({ name, version }: Manifest): string {
  return `pkg:npm/${name.replace("@", "%40")}@${encodeURIComponent(version)}`;
}
