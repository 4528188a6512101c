/** Validates and parses `install` of site.yaml: the team's own scripts and playbooks that build the cluster. */
import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { dirname, relative } from "node:path";
import { parse, type Tags } from "yaml";
import { DrillError, isInside, withTagsAsArgument, type YamlPath } from "../../core/index.ts";
import { schemaProblems, type Problem } from "./problem.ts";
import { INSTALLER_SCHEMAS, type SiteYaml } from "./schema.ts";
import type { SiteFolder } from "./site-folder.ts";
import type { SiteInstaller } from "./site.ts";

const FORMS = ["playbook", "script"] as const;

/** The fields that a site with `install` may have. Any other field describes something that the installer makes. */
const FIELDS_BESIDE_INSTALL = new Set<string>([
  "ansible",
  "baseImage",
  "databaseBytes",
  "downloads",
  "hosts",
  "install",
  "packages",
  "repositoryPath",
  "setup",
  "stubs",
  "trackedFiles",
  "users",
  "variables",
] satisfies (keyof SiteYaml)[]);
const HOST_FIELDS_BESIDE_INSTALL = new Set(["address", "aliases", "mounts", "spare"]);

/** The words that Ansible reads as booleans. YAML 1.1 also has `y` and `n`. */
const ANSIBLE_TRUE = /^(?:[Yy]es|YES|[Tt]rue|TRUE|[Oo]n|ON)$/;
const ANSIBLE_FALSE = /^(?:[Nn]o|NO|[Ff]alse|FALSE|[Oo]ff|OFF)$/;

type Entry = SiteInstaller["options"] & { readonly playbook?: string; readonly script?: string };

interface ListedEntry {
  readonly entry: Entry;
  readonly path: YamlPath;
}

interface SiteSource {
  readonly folder: SiteFolder;
  /** The text of `site.yaml`. */
  readonly text: string;
  readonly locationOf: (path: YamlPath) => string;
}

/**
 * Checks each entry against the schema of its own form. The site's schema accepts either form, and so cannot tell which
 * field is wrong.
 * @param value the content of `site.yaml`, not yet validated.
 */
export function installerShapeProblems(value: unknown): readonly Problem[] {
  const { install }: { readonly install?: unknown } = Object(value);
  if (Array.isArray(install) && install.length === 0) {
    return [{ path: ["install"], message: "is empty. List a playbook or a script, or remove it." }];
  }

  return entriesOf(install).flatMap(({ entry, path }) => {
    const [form, otherForm] = FORMS.filter((name) => name in Object(entry));
    if (form === undefined || otherForm !== undefined) {
      return { path, message: "expected either a playbook or a script, such as { playbook: ../ansible/site.yml }." };
    }

    const problems = schemaProblems(INSTALLER_SCHEMAS[form], entry);
    return problems.map((problem) => ({ ...problem, path: [...path, ...problem.path] }));
  });
}

/** Lists what `install` and `downloads` lack, and what contradicts them. */
export function* installProblems(yaml: SiteYaml, folder: SiteFolder): Generator<Problem> {
  for (const field of ["install", "downloads"] as const) {
    if (yaml[field] === undefined || yaml.baseImage !== undefined) continue;

    yield { path: [field], message: "needs the image of your servers. Add a line such as `baseImage: debian:13`." };
  }
  yield* downloadProblems(yaml);
  if (yaml.install === undefined) return;

  yield* replacementProblems(yaml, folder);
  yield* addressProblems(yaml);
  for (const listed of entriesOf(yaml.install)) yield* pathProblems(listed, folder);
}

/** Undefined if the site has no `install`. */
export function parseInstallers({ install }: SiteYaml, source: SiteSource): readonly SiteInstaller[] | undefined {
  if (install === undefined) return undefined;

  const { folder, locationOf, text } = source;
  const typedEntries = entriesOf(parseAsAnsible(text).install);

  return entriesOf(install).map(({ entry, path }, index) => {
    const { cwd, inventory, playbook, script, ...others } = withTagsAsArgument(entry);
    const file = playbook ?? script ?? "";
    const fileFolder = dirname(folder.locate(file));
    const workingFolder = cwd === undefined ? fileFolder : folder.locate(cwd);
    const vars = typedEntries[index]?.entry.vars;

    const options = {
      ...others,
      ...(cwd !== undefined && { cwd: relative(fileFolder, workingFolder) || "." }),
      ...(inventory !== undefined && { inventory: relative(workingFolder, folder.locate(inventory)) || "." }),
      ...(vars !== undefined && { vars }),
    };
    const form = playbook === undefined ? "script" : "playbook";
    return { form, path: folder.locate(file), file: folder.nameOf(file), place: locationOf(path), options };
  });
}

function entriesOf(install: unknown): readonly ListedEntry[] {
  if (install === undefined) return [];
  if (!Array.isArray(install)) return [{ entry: install as Entry, path: ["install"] }];

  return install.map((entry: Entry, index) => ({ entry, path: ["install", index] }));
}

function* replacementProblems(yaml: SiteYaml, folder: SiteFolder): Generator<Problem> {
  const message = "cannot be combined with `install`, because your installer decides this. Remove it.";

  for (const field of Object.keys(yaml)) {
    if (!FIELDS_BESIDE_INSTALL.has(field)) yield { path: [field], message };
  }

  for (const [name, host] of Object.entries(yaml.hosts)) {
    for (const field of Object.keys(host)) {
      if (!HOST_FIELDS_BESIDE_INSTALL.has(field)) yield { path: ["hosts", name, field], message };
    }
    if (!folder.isFolder(`hosts/${name}`)) continue;

    const fix = `Remove ${folder.nameOf(`hosts/${name}`)}, or copy its files in a script under \`install\``;
    yield { path: ["hosts", name], message: `has files of its own, but \`install\` starts on blank machines. ${fix}.` };
  }
}

/** The download proxy would refuse these hosts anyway. */
function* downloadProblems({ downloads = [], hosts }: SiteYaml): Generator<Problem> {
  const ownNames = new Set(Object.entries(hosts).flatMap(([name, { aliases = [] }]) => [name, ...aliases]));

  for (const [index, host] of downloads.entries()) {
    const path = ["downloads", index];
    if (isIP(host) !== 0) {
      yield { path, message: "expected a host name. The machines cannot download from an address." };
    }
    if (ownNames.has(host)) {
      yield { path, message: "is a host of this site, which a test machine replaces. Remove it." };
    }
  }
}

function* addressProblems({ hosts }: SiteYaml): Generator<Problem> {
  const example = "{ address: 192.0.2.21 }";
  if (Object.keys(hosts).length === 0) {
    yield { path: ["install"], message: `needs machines. List them under \`hosts\`, such as \`kv-1: ${example}\`.` };
  }

  for (const [name, { address }] of Object.entries(hosts)) {
    if (address !== undefined) continue;

    const reason = "because an installer writes it into settings and certificates";
    yield { path: ["hosts", name], message: `needs an address, ${reason}. Add one, such as \`${example}\`.` };
  }
}

function* pathProblems({ entry, path }: ListedEntry, folder: SiteFolder): Generator<Problem> {
  const { cwd, inventory, playbook, script } = entry;
  const problems = Object.entries({ playbook, script, inventory, cwd }).flatMap(([field, given]) => {
    const message = given === undefined ? undefined : describeBadPath(given, folder);
    return message === undefined ? [] : { path: [...path, field], message };
  });
  yield* problems;
  if (problems.length > 0 || cwd === undefined) return;

  const file = playbook ?? script ?? "";
  if (!folder.isFolder(cwd) || !isInside(folder.locate(cwd), folder.locate(file))) {
    const message = `expected a directory that contains ${folder.nameOf(file)}, relative to site.yaml.`;
    yield { path: [...path, "cwd"], message };
  }
}

function describeBadPath(path: string, folder: SiteFolder): string | undefined {
  try {
    if (existsSync(folder.locate(path))) return undefined;
    return `There is no ${folder.nameOf(path)}. The path is relative to site.yaml.`;
  } catch (error) {
    if (!(error instanceof DrillError)) throw error;
    return error.message;
  }
}

/** The rest of site.yaml is read as text. But a playbook must get `false` as a boolean, since the text "false" is true. */
function parseAsAnsible(text: string): { readonly install?: unknown } {
  return parse(text, { version: "1.1", customTags: withAnsibleScalars, uniqueKeys: false, logLevel: "error" });
}

/** A date stays text, because the variables reach Ansible as JSON. */
function withAnsibleScalars(tags: Tags): Tags {
  return tags.flatMap((tag): Tags => {
    if (typeof tag === "string" || tag.collection !== undefined) return [tag];
    if (tag.tag.endsWith(":timestamp")) return [];
    if (!tag.tag.endsWith(":bool")) return [tag];

    return [{ ...tag, test: tag.test?.test("true") ? ANSIBLE_TRUE : ANSIBLE_FALSE }];
  });
}
