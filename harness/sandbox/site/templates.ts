/** Finds an installer's template that was copied into a site without being rendered. etcd would take its text as it is. */
import { badInput, docsPath, printable } from "../../core/index.ts";
import { COMMENT } from "./placeholder.ts";
import { serviceFilesOf } from "./service.ts";
import type { SiteHost } from "./site.ts";

/** Jinja's `{{ name }}` and `{% for %}`, and ERB's `<%= name %>`. */
const TEMPLATE = /\{\{-?\s*[A-Za-z_][^{}]*\}\}|\{%[^{}]*%\}|<%=[^<>]*%>/;
/** A program may take a Go template as an argument, as in `docker inspect -f '{{json .State}}'`. */
const GO_TEMPLATE = /\{\{(?:[^{}]*\s)?\.\w/;

/** @throws DrillError `usage` with the file and line of each template in etcd's unit or settings. */
export function refuseTemplates(hosts: readonly SiteHost[]): void {
  const findings = hosts.flatMap((host) => settingFilesOf(host).flatMap((path) => templatesIn(host, path)));
  if (findings.length === 0) return;

  const lines = [
    ...findings,
    "help: Replace each with the value that this host has. Or let your installer render them: set `install` in",
    `      site.yaml, and remove the directory hosts/. See ${docsPath("reference/site.md")}.`,
  ];
  throw badInput(lines.join("\n"));
}

function settingFilesOf(host: SiteHost): readonly string[] {
  return serviceFilesOf(host, "etcd").flatMap(({ configFile, environmentFiles, unitFiles }) =>
    unitFiles.concat(environmentFiles, configFile ?? []),
  );
}

function templatesIn({ files, folder }: SiteHost, path: string): readonly string[] {
  const content = files[path]?.content;
  if (typeof content !== "string") return [];

  return content.split("\n").flatMap((line, index) => {
    const [template] = TEMPLATE.exec(line) ?? [];
    if (template === undefined || COMMENT.test(line) || GO_TEMPLATE.test(line)) return [];

    return `${folder}${path}:${index + 1}: ${printable(template)} is a template that was not rendered.`;
  });
}
