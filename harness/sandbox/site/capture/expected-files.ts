/**
 * Decides which files a host may send: its unit, the drop-ins, and the settings that they name. The host also chooses
 * those names, and git, pytest or direnv would run a file of the right name, so they must look like names of settings.
 */
import { posix } from "node:path";
import { tryOr } from "../../../core/index.ts";
import { filesNamedBy } from "../service.ts";
import type { SiteHost } from "../site.ts";
import { logicalLinesOf } from "../unit-syntax.ts";
import { refuseAnswer, withMergedUsr, type Answer } from "./answer.ts";
import { COMPONENTS } from "./kubeadm-defaults.ts";
import { manifestOf } from "./kubeadm.ts";
import { fillWithheld } from "./withheld.ts";

const ALLOWED_NAMES = [
  /\.(?:service|conf|env|environment|options|opts|vars|ya?ml)$/,
  // Tools load `setup.cfg`, `tox.ini` and `package.json`, so these extensions count only for etcd's own name.
  /^etcd[\w.-]*\.(?:cfg|config|ini|json|local|properties)$/,
  // Such as /etc/default/etcd, but no `makefile`. Git needs `HEAD` for a repository, and macOS ignores its case.
  /^(?!head$|\w*file$)[a-z\d][a-z\d_@-]*$/,
];

/** Tools look for their code and configuration in hidden files and directories, and in npm's. */
const PATH_OF_TOOLS = /\/\.|\/node_modules\//i;

/** `*`, or a specifier that only the host can resolve, such as `%m`. */
const WILDCARD = /[*?]|%\w/;

/** @throws DrillError `usage` if the answer has a file that describe-host.sh would not send, or one with an unsafe name. */
export function refuseUnexpectedFiles(destination: string, answer: Answer): void {
  const [problem] = answer.role === "etcd" ? problemsOfMember(answer) : problemsOfNode(answer);
  if (problem !== undefined) refuseAnswer(destination, problem);
}

/** The host as a site would have it. */
export function siteHostOf({ files, name }: Answer): Pick<SiteHost, "files" | "folder" | "name"> {
  const entries = files.map(({ content, path }) => [path, { content: fillWithheld(content), mode: 0o644 }]);
  return { name, folder: name, files: Object.fromEntries(entries) };
}

function* problemsOfNode({ files }: Answer): Generator<string> {
  const manifests = new Set(COMPONENTS.map(({ pod }) => manifestOf(pod)));

  for (const { path } of files) {
    if (!manifests.has(path)) yield `${path} is not one of kubeadm's manifests.`;
  }
}

function* problemsOfMember(answer: Answer): Generator<string> {
  const paths = answer.files.map(({ path }) => path);
  const unit = paths.find((path) => path.endsWith(".service"));
  if (unit === undefined) {
    yield "it has no unit.";
    return;
  }

  const unitFiles = [unit, ...paths.filter((path) => isDropInOf(unit, path))] as const;
  // A unit that cannot be parsed names no file.
  const namedFiles = tryOr(() => filesNamedBy(siteHostOf(answer), unitFiles), []);

  for (const { content, path } of answer.files) {
    if (unitFiles.includes(path)) {
      yield* problemsOfUnit(path, content);
    } else if (!namedFiles.some((named) => matches(named, path))) {
      yield `${path} is not a file that ${posix.basename(unit)} names. ${adviceOnUnnamedFile(answer)}`;
    }

    if (!hasSafeName(path)) {
      yield (
        `${path} has a name that tools in your project might load. ` +
        "Use a path such as /etc/etcd/etcd.env on the host, or write the site by hand."
      );
    }
  }
}

/** Also accepts a drop-in for all services, and one for an instance of a template (systemd.unit(5)). */
function isDropInOf(unit: string, path: string): boolean {
  const directory = posix.basename(posix.dirname(path));
  const ownDirectory = `${posix.basename(unit).replace("@.", "@*.")}.d`;

  return path.endsWith(".conf") && (directory === "service.d" || matches(ownDirectory, directory));
}

/** All of systemd's directives start with a capital letter, and the script sends no others. */
function* problemsOfUnit(path: string, content: string): Generator<string> {
  for (const { content: text, line } of logicalLinesOf(content)) {
    if (/^\s*[a-z\d_-][\w-]*\s*=/.test(text)) yield `${path}:${line} is not a directive of systemd.`;
  }
}

/**
 * Compares only the text before the first wildcard and after the last, so no pattern can take long.
 * Ignores case, because `%H` was replaced with the host's name in lower case.
 */
function matches(pattern: string, path: string): boolean {
  const [start = "", ...rest] = withMergedUsr(posix.normalize(pattern)).toLowerCase().split(WILDCARD);
  const end = rest.at(-1);
  const lowerPath = path.toLowerCase();

  return end === undefined ? lowerPath === start : lowerPath.startsWith(start) && lowerPath.endsWith(end);
}

function hasSafeName(path: string): boolean {
  return !PATH_OF_TOOLS.test(path) && ALLOWED_NAMES.some((name) => name.test(posix.basename(path)));
}

function adviceOnUnnamedFile({ wrapper }: Answer): string {
  return wrapper === undefined
    ? "Check whether the unit has changed since etcd was started."
    : `If the wrapper script ${wrapper} names it, write the site by hand.`;
}
