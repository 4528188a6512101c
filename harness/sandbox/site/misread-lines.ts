/** Finds the lines of etcd's unit and settings that systemd or etcd would not read as their author meant them. */
import { badInput, printable, typographyProblem } from "../../core/index.ts";
import { environmentEntriesOf } from "./environment-file.ts";
import { serviceFilesOf, textOf } from "./service.ts";
import type { SiteHost } from "./site.ts";
import { logicalLinesOf, parseUnit, splitWords } from "./unit-syntax.ts";

interface MisreadLine {
  readonly line: number;
  readonly problem: string;
}

/** The keys whose values are prose or the text of another program, where any character is fine. */
const FREE_TEXT_KEY = /^(?:Description|Documentation|Exec(?!Start$)\w+)$/;

/** @throws DrillError `usage` with the file, the line and the cause of each. */
export function refuseMisreadLines(hosts: readonly SiteHost[]): void {
  const findings = hosts.flatMap((host) => [...findingsOn(host)]);
  if (findings.length === 0) return;

  const help = "help: If your host has the same line, correct it there too. If it needs no effect, put # before it.";
  throw badInput([...new Set(findings), help].join("\n"));
}

function* findingsOn(host: SiteHost): Generator<string> {
  function* format(path: string, lines: Iterable<MisreadLine>): Generator<string> {
    for (const { line, problem } of lines) yield `${host.folder}${path}:${line}: ${printable(problem)}`;
  }

  for (const { configFile, environmentFiles, unitFiles } of serviceFilesOf(host, "etcd")) {
    for (const path of unitFiles) yield* format(path, inUnit(textOf(host, path)));
    for (const path of environmentFiles) {
      yield* format(path, inEnvironmentFile(textOf(host, path, { keepsMark: true })));
    }
    if (configFile !== undefined) yield* format(configFile, inConfigFile(textOf(host, configFile)));
  }
}

function* inUnit(text: string): Generator<MisreadLine> {
  const { directives, skipped } = parseUnit("", text);
  const contentByLine = new Map(logicalLinesOf(text).map(({ content, line }) => [line, content]));

  for (const { line, problem } of skipped) {
    yield { line, problem: typographyProblem(contentByLine.get(line) ?? "") ?? problem };
  }

  for (const { key, line, value } of directives) {
    const problem = FREE_TEXT_KEY.test(key) ? undefined : typographyProblem(value);
    if (problem !== undefined) yield { line, problem };

    // The word is not quoted in the message, because it may be a part of a secret.
    if (key === "Environment" && splitWords(value).some((word) => !/^[A-Za-z_]\w*=/.test(word))) {
      yield {
        line,
        problem: 'systemd skips each word that is not NAME=value. Write a value with spaces as "NAME=a b".',
      };
    }
  }
}

function* inEnvironmentFile(text: string): Generator<MisreadLine> {
  for (const { line, name, problem, value = "" } of environmentEntriesOf(text)) {
    // The variables of other programs may hold prose.
    const checkedValue = name.startsWith("ETCD_") ? value : value.slice(0, 1);
    const cause = problem === undefined ? typographyProblem(checkedValue) : (typographyProblem(name) ?? problem);
    if (cause !== undefined) yield { line, problem: cause };
  }
}

function* inConfigFile(text: string): Generator<MisreadLine> {
  for (const [index, content] of text.split("\n").entries()) {
    const problem = typographyProblem(content.replace(/(?:^|[ \t])#.*/s, ""));
    if (problem !== undefined) yield { line: index + 1, problem };
  }
}
