import { existsSync } from "node:fs";
import {
  badInput,
  docsPath,
  DrillError,
  parseYaml,
  unknownName,
  withTypographyProblem,
  type YamlPath,
} from "../../core/index.ts";
import { parseCollections, parsePythonRequirements } from "./ansible-requirements.ts";
import { installProblems, installerShapeProblems, parseInstallers } from "./install.ts";
import { withInstallation } from "./installation.ts";
import { parseKubeadm } from "./kubeadm.ts";
import { refuseMisreadLines } from "./misread-lines.ts";
import { refusePlaceholders } from "./placeholder.ts";
import { schemaProblems, type Problem } from "./problem.ts";
import { BUILT_IN_HOST_NAMES, SITE_SCHEMA, type SiteYaml } from "./schema.ts";
import { SiteFolder } from "./site-folder.ts";
import type { Site, SiteHost, SiteStub } from "./site.ts";
import { parseStub, stubProblem } from "./stubs.ts";
import { refuseTemplates } from "./templates.ts";

const SITE_FILE = "site.yaml";
/** A machine has these in its memory, or empties them at boot. */
const VOLATILE_FOLDERS = ["/dev/", "/proc/", "/run/", "/sys/", "/tmp/", "/var/run/"];

/**
 * Loads a site: its `site.yaml`, and each host's files. It reads nothing outside the project.
 * @param path the site's folder, relative to `base`.
 * @param base a folder of the project, such as `import.meta.dirname`. Default: the working directory.
 * @throws DrillError `usage` with the file and line of each mistake, or of each argument that `capture` withheld.
 */
export function loadSite(path: string, base: string = process.cwd()): Site {
  const folder = new SiteFolder(path, base);
  const file = folder.nameOf(SITE_FILE);
  if (!existsSync(folder.locate(SITE_FILE))) {
    throw badInput(`There is no ${file}. See ${docsPath("reference/site.md")}.`);
  }

  const siteText = folder.readText(SITE_FILE);
  const { lineOf, value } = parseYaml(file, siteText);
  const locationOf = (yamlPath: YamlPath): string => `${file}:${lineOf(yamlPath)}`;
  const refuse = (problems: readonly Problem[]): void => {
    const lines = problems.map((problem) => {
      const parts = [locationOf(problem.path), problem.path.join("."), problem.message];
      return withTypographyProblem(parts.filter(Boolean).join(": "), siteText, lineOf(problem.path));
    });
    if (lines.length > 0) throw badInput(lines.join("\n"));
  };

  refuse(installerShapeProblems(value));
  refuse(schemaProblems(SITE_SCHEMA, value ?? {}));
  const yaml = SITE_SCHEMA.parse(value ?? {});
  refuse([
    ...hostProblems(yaml),
    ...variableProblems(yaml),
    ...folderProblems(yaml, folder),
    ...fileProblems(yaml, folder),
  ]);
  refuse([...installProblems(yaml, folder)]);

  const hosts = Object.entries(yaml.hosts).map(([name, host]): SiteHost => ({
    name,
    address: host.address,
    aliases: host.aliases ?? [],
    isSpare: host.spare ?? false,
    role: host.role,
    mounts: host.mounts,
    programs: programPathsOf(host),
    files: readHostFiles(name, folder),
    place: locationOf(["hosts", name]),
    folder: folder.nameOf(`hosts/${name}`),
  }));

  const stubs = (yaml.stubs ?? []).map((text, index) => parseStub(text, locationOf(["stubs", index])));
  refuse(stubProblems(stubs, hosts));

  const { certificates = [], kubeadm, setup, trackedFiles, users = {}, variables = {}, versions = {} } = yaml;
  const hostFiles = hosts.flatMap((host) =>
    Object.entries(host.files).map(([name, { content }]) => ({ file: host.folder + name, content })),
  );
  const kubeadmFile = parseFile(kubeadm, folder, (name, content) => ({ file: name, content }));
  refusePlaceholders(kubeadmFile === undefined ? hostFiles : [...hostFiles, kubeadmFile]);
  refuseTemplates(hosts);
  refuseMisreadLines(hosts);

  return withInstallation({
    folder: folder.path,
    file,
    versions,
    hosts,
    databaseBytes: yaml.databaseBytes,
    users,
    certificates,
    sharedCertificate: yaml.sharedCertificate,
    variables,
    packages: yaml.packages,
    stubs,
    trackedFiles: trackedFiles?.map((listed, index) => ({ path: listed, place: locationOf(["trackedFiles", index]) })),
    repositoryPath: yaml.repositoryPath,
    ansible: {
      python: parseFile(yaml.ansible?.python, folder, parsePythonRequirements),
      collections: parseFile(yaml.ansible?.collections, folder, parseCollections),
    },
    kubeadm: parseFile(kubeadm, folder, parseKubeadm),
    setup: setup === undefined ? undefined : folder.locate(setup),
    baseImage: yaml.baseImage,
    install: parseInstallers(yaml, { folder, locationOf, text: siteText }),
    downloads: yaml.downloads,
  });
}

function programPathsOf({ programs }: SiteYaml["hosts"][string]): SiteHost["programs"] {
  if (programs === undefined) return undefined;

  const entries = Object.entries(programs).map(([name, paths]) => [name, paths === "absent" ? [] : [paths].flat()]);
  return Object.fromEntries(entries);
}

function parseFile<T>(
  path: string | undefined,
  folder: SiteFolder,
  parse: (file: string, text: string) => T,
): T | undefined {
  return path === undefined ? undefined : parse(folder.nameOf(path), folder.readText(path));
}

function* hostProblems({ certificates = [], hosts }: SiteYaml): Generator<Problem> {
  const taken = new Set(BUILT_IN_HOST_NAMES);
  for (const [name, { address, aliases = [] }] of Object.entries(hosts)) {
    for (const word of new Set([name, address, ...aliases].filter((part) => part !== undefined))) {
      if (taken.has(word)) yield { path: ["hosts", name], message: `another machine has ${word}.` };
      taken.add(word);
    }
  }

  const machines = [...Object.keys(hosts), "workstation"];
  for (const [index, { on = [] }] of certificates.entries()) {
    const unknown = on.find((name) => !machines.includes(name));
    if (unknown === undefined) continue;

    yield { path: ["certificates", index, "on"], message: unknownName("host", unknown, machines) };
  }
}

/** YAML takes typographic quotes for a part of the value. */
function* variableProblems({ variables = {} }: SiteYaml): Generator<Problem> {
  for (const [name, value] of Object.entries(variables)) {
    if (/^[“„‘].*[”“’]$/.test(value)) {
      yield { path: ["variables", name], message: "the quotes would be part of the value." };
    }
  }
}

/** The files in a misspelt folder would silently stay off their host. */
function* folderProblems({ hosts }: SiteYaml, folder: SiteFolder): Generator<Problem> {
  const unlisted = folder.list("hosts").filter((name) => !(name in hosts) && folder.isFolder(`hosts/${name}`));

  for (const name of unlisted) {
    yield { path: ["hosts"], message: `lacks ${name}. List it, or remove ${folder.nameOf(`hosts/${name}`)}.` };
  }
}

function* fileProblems(yaml: SiteYaml, folder: SiteFolder): Generator<Problem> {
  const pathByField = {
    kubeadm: yaml.kubeadm,
    setup: yaml.setup,
    "ansible.python": yaml.ansible?.python,
    "ansible.collections": yaml.ansible?.collections,
  };

  for (const [field, path] of Object.entries(pathByField)) {
    try {
      if (path !== undefined) folder.readText(path);
    } catch (error) {
      if (!(error instanceof DrillError)) throw error;
      yield { path: field.split("."), message: error.message };
    }
  }
}

function stubProblems(stubs: readonly SiteStub[], hosts: readonly SiteHost[]): readonly Problem[] {
  return stubs.flatMap((stub, index) => {
    const isRepeated = stubs.slice(0, index).some(({ name }) => name === stub.name);
    const message = isRepeated ? `${stub.name} is a stub already. Remove it.` : stubProblem(stub, hosts);
    return message === undefined ? [] : { path: ["stubs", index], message };
  });
}

function readHostFiles(name: string, folder: SiteFolder): SiteHost["files"] {
  const files = folder.readTree(`hosts/${name}`);

  for (const path of Object.keys(files)) {
    const volatile = VOLATILE_FOLDERS.find((prefix) => path.startsWith(prefix));
    if (volatile === undefined) continue;

    throw badInput(
      `${folder.nameOf(`hosts/${name}${path}`)}: files in ${volatile} are lost at boot. Move the file to another directory.`,
    );
  }
  return files;
}
