/** Checks a plan's commands against real shells and the drill's machines, before anything starts. */
import { unknownName } from "../core/index.ts";
import { ROLE_VARIABLE, variablePrefix } from "../store/index.ts";
import { programsIn } from "./commands/read.ts";
import { PLACEHOLDER } from "./commands/split.ts";
import { excerpt } from "./passages.ts";
import { UNANSWERED, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { buildPlan, type Plan, type Question, type Row } from "./plan.ts";
import { runsInVariant, WORKSTATION_ROLE } from "./runbook.ts";
import { conditionOf } from "./steps.ts";
import {
  expandMachineNames,
  findUnsetVariables,
  isListed,
  looksLikeHost,
  machineNames,
  OWN_VARIABLE,
  withValues,
  type RunEnv,
} from "./values.ts";

const ENDLESS_COMMAND =
  /^(?:sudo )?(?:watch |etcd (?![^]*(?:&$|--version|--help)))|\b(?:get\b.*\s(?:-w|--watch)(?![ =](?:table|json|fields|simple))|(?:tail|logs|journalctl)\b[^|;]*\s(?:-[a-z]*[fF][a-z]*|--follow))(?:\s|$)|\betcdctl\b.* watch /;
const INTERACTIVE_COMMAND =
  /^(?:sudo )?(?:vim?|nano|emacs|sudoedit|\$EDITOR|h?top|read(?!.*<)|(?:kubectl|oc|talosctl|systemctl)\b.* edit)(?: |$)/;
const DELETING_COMMAND = /\brm -\w*r|\betcdctl\b[^|;&]* (?:del|member remove) |\b(?:kubectl|oc)\b[^|;&]* delete /;
/** The variables that every bash has. */
const SHELL_VARIABLE = /^(?:HOME|PATH|USER|HOSTNAME|(?:OLD)?PWD|RANDOM|SECONDS|E?UID|IFS|REPLY|PIPESTATUS|BASH\w*|_)$/;
const HOST_IN_COMMAND_PATTERN =
  /\/\/([\w.-]+):23(?:79|80)|\bssh(?: -[iplJoF] \S+| -(?![iplJoF] )\w+)* (?:\w+@)?(\w[\w.-]*)(?=\s|$)|(?<=\b(?:scp|rsync) .*)(?<=[ @])([\w.-]+):|(?<=\bfor (?:\w+) in (?:\S+ )*)([a-z][\w.-]*)(?=(?: \S+)*(?:;|\n)\s*do\s+(?:ssh|scp|rsync) )|member add (\w[\w.-]*)|(?<=[ ,="])([a-z][\w.-]*)(?==https?:\S+?:2380)|(?<![\w.])(\d{1,3}(?:\.\d{1,3}){3})(?![\w.]|\/\d)/g;
const CERTIFICATE_OR_CONFIG_REGEX =
  /(?:--(?:cacert|cert|key)[= ]|ETCDCTL_(?:CACERT|CERT|KEY)=)["']?(\/[\w./-]+)|(?<![\w/])(\/etc\/[\w/.-]*etcd[\w.-]*)(?=["'\s]|$)/g;

/**
 * Applies the plan to the runbook, and collects all open questions. Never throws.
 * @param env the drill's machines. If null, the checks that depend on them are left out.
 */
export function resolvePlan(source: RunbookSource, env: RunEnv | null): Plan {
  const plan = buildPlan(source);
  const rows = withValues(plan.rows, source, env);
  const questions = [...unansweredIn(source.plan, []), ...plan.questions];
  const running = rows.filter(({ command, how }) => how !== "skipped" && !command.startsWith(UNANSWERED));
  for (const [index, row] of running.entries()) {
    const written = plan.rows[rows.indexOf(row)]?.command ?? "";
    const ask: Ask = (about, subject, message) =>
      void questions.push({
        line: row.planLine === undefined ? row.line : row.path,
        message,
        ...(about && { about }),
        subject,
        after: row.path.slice(0, 2),
      });
    const check = { row, written, ask, source, earlier: running.slice(0, index) };
    if (env !== null && !fitsDrill(row, env, questions)) continue;
    if (row.entry.snapshot !== undefined) continue;
    checkShell(check, env);
    if (env?.files !== undefined) checkMachines(check, { ...env, files: env.files });
  }
  if (questions.length === 0 && !running.some(({ part }) => part === "recovery"))
    questions.push({ line: 1, message: "The runbook has no step: it cannot recover anything.", about: "answer" });
  const keyOf = ({ about, line, message }: Question): string =>
    ["machine", "value", "variable"].includes(about ?? "") ? message : `${String(line)} ${message}`;
  return { ...plan, rows, questions: [...Map.groupBy(questions, keyOf).values()].flatMap((same) => same.slice(0, 1)) };
}

/** Asks for each `?` in the plan. */
function unansweredIn(value: unknown, path: PlanPath): readonly Question[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, field]): readonly Question[] => {
    const line = [...path, Array.isArray(value) ? Number(key) : key];
    if (field !== UNANSWERED) return unansweredIn(field, line);
    const { block, command, text, snapshot } = value as Row["entry"];
    if (snapshot !== undefined && path[0] === "before")
      return [
        {
          line,
          about: "answer",
          message: key === "on" ? "Which machines have the backup?" : "Which file is the backup?",
        },
      ];
    const message = {
      machines: `Which machine is meant by "${key}"?`,
      values: `What stands for ${key} in the drill?`,
      skip: `"${key}" is left out. Say why, or follow it instead.`,
    }[String(path[0])];
    const entryMessage = key === "on" ? "Where does it run?" : `What does a person run here? Or give "skip" a reason.`;
    return [{ line, about: "answer", message: message ?? `"${command ?? block ?? text}": ${entryMessage}` }];
  });
}

/** Checks the row's machines and variant. @returns whether it runs in the drill's variant. */
function fitsDrill({ entry, on, part, path }: Row, env: RunEnv, questions: Question[]): boolean {
  const [onlyIf, line] = [conditionOf(entry), path.slice(0, 2)];
  const known = Object.entries(env.choices ?? {}).flatMap(([choice, values]) =>
    values.map((value) => `${choice}:${value}`),
  );
  for (const name of onlyIf?.values.map((value) => `${onlyIf.choice}:${value}`) ?? [])
    if (!known.includes(name)) questions.push({ line, message: unknownName("choice", name, known) });
  if (!runsInVariant({ onlyIf }, env.variant ?? null)) return false;
  const names = machineNames(env, part);
  for (const name of expandMachineNames(on ?? WORKSTATION_ROLE, env).filter((machine) => !names.includes(machine)))
    questions.push({
      line,
      message: (part === "preparation" ? "Before the fault: " : "") + unknownName("machine", name, names),
    });
  return true;
}

type Ask = (about: Question["about"], subject: string, message: string) => void;

interface Check {
  readonly row: Row;
  /** The command before the values were put in. */
  readonly written: string;
  readonly earlier: readonly Row[];
  readonly source: RunbookSource;
  readonly ask: Ask;
}

function checkShell({ ask, earlier, row, source, written }: Check, env: RunEnv | null): void {
  const command = row.command.replace(/\s+# [^"'\n]*$/, "");
  const { values = {} } = source.plan;
  const prefixes = env && [...env.roles[row.part], ...env.nodes].map(variablePrefix);
  const checkRole = (name: string): void => {
    const prefix = OWN_VARIABLE.test(name) ? undefined : ROLE_VARIABLE.exec(name)?.[1];
    if (prefix !== undefined && prefixes?.includes(prefix) === false)
      ask(undefined, name, `$${name}: ${unknownName("machine", prefix, prefixes)}`);
  };
  for (const [placeholder] of command.matchAll(PLACEHOLDER)) {
    if (ROLE_VARIABLE.test(placeholder.slice(2, -2)) && !written.includes(placeholder))
      checkRole(placeholder.slice(2, -2));
    else if (!Object.hasOwn(values, placeholder))
      ask("value", placeholder, `What is ${placeholder}? Answer under "values".`);
  }
  for (const name of findUnsetVariables(row, earlier)) {
    const isFromPlan = !row.isOwnText || !new RegExp(String.raw`\$\{?${name}\b`).test(written);
    if (SHELL_VARIABLE.test(name) || isListed(name, source) || (isFromPlan && OWN_VARIABLE.test(name))) continue;
    ask(
      "variable",
      name,
      `Nothing sets $${name} in this shell. Give it a value under "values", or list it under "variables".`,
    );
  }
  const askCommand = (problem: string): void => ask("command", written, `"${excerpt(written)}" ${problem}`);
  if (ENDLESS_COMMAND.test(command) && !/\btimeout /.test(command))
    askCommand(`never ends. Say with "run" what a person waits for.`);
  if (INTERACTIVE_COMMAND.test(command)) askCommand(`waits for a person. Say with "run" what it changes.`);
  if (row.entry.readOnly === true && DELETING_COMMAND.test(command))
    ask("answer", written, `"${excerpt(written)}" deletes something, but the plan says "readOnly". Remove that.`);
  if (/^(?:alias |(?:function )?(?:etcd[cu]tl|kubectl|systemctl) ?\(\))/.test(command))
    askCommand("does not last beyond its step. Skip it, and give the name a value.");
}

/** Checks hosts, users, files, services and programs. */
function checkMachines(
  { ask, earlier, row, source, written }: Check,
  env: RunEnv & { readonly files: readonly string[] },
): void {
  const { dataDir, files, hasProgram, nodes } = env;
  const { machines = {}, values = {} } = source.plan;
  const command = row.command.replace(/\s+# [^"'\n]*$/, "");
  const prior = earlier.map((earlierRow) => earlierRow.command).join("\n");
  const script = `${prior}\n${command}`;
  const matches = (pattern: RegExp): string[] =>
    [...command.matchAll(pattern)].map((match) => match.slice(1).join("") || match[0]);
  const askValue = (text: string, message: string): unknown =>
    (Object.hasOwn(values, text) && values[text] === UNANSWERED) ||
    ask("value", text, `${message} Answer under "values".`);
  const askCommand = (message: string): void =>
    ask("command", written, `${message} Replace the command with "run", or skip it.`);
  for (const host of matches(HOST_IN_COMMAND_PATTERN)) {
    const mayBeOutside = env.allowOutside && host.includes(".");
    if (mayBeOutside) continue;
    if (
      [...nodes, WORKSTATION_ROLE, "localhost", "127.0.0.1", "0.0.0.0"].includes(host) ||
      machines[host] === UNANSWERED
    )
      continue;
    if (looksLikeHost(host)) ask("machine", host, `Which machine is meant by "${host}"? Answer under "machines".`);
    else askValue(host, `The drill has no host "${host}".`);
  }
  for (const user of matches(/(?<=\b(?:ssh|scp|rsync)\b.* )(?!root@)[\w-]+(?=@)/g))
    askValue(user, `Only root can log in to the drill's machines, not ${user}.`);
  for (const path of matches(CERTIFICATE_OR_CONFIG_REGEX)) {
    const creates = new RegExp(
      String.raw`(?:[^>]> ?|tee |-out |mkdir .*|\b(?:s?cp|mv) .*[ :])${RegExp.escape(path)}(?:\s*(?:$|;|&&)| <)`,
      "m",
    );
    if (!creates.test(script) && !files.some((file) => file.startsWith(path)))
      askValue(path, `The drill's machines have no ${path}. They have ${files.join(", ")}.`);
  }
  if (/http:\/\/\S+:23(?:79|80)\b/.test(command))
    askValue("http://", "The drill's members speak https://, not http://.");
  for (const domain of matches(/(?<=(?:@|\/\/|\bssh )"?\$\{?\w+\}?)(?:\.[a-z][\w-]*)+/g))
    askValue(domain, `The drill's machines have no domain such as ${domain}.`);
  const [ownDataDir] = dataDirsIn(command);
  if (
    ownDataDir !== undefined &&
    dataDir !== undefined &&
    dataDirsIn(source.text).every((folder) => folder !== dataDir)
  )
    askValue(
      ownDataDir,
      `The members keep their data in ${dataDir}, not in ${ownDataDir}. Give the drill etcd({ dataDir }), or map the path.`,
    );
  if (/\bETCD_[A-Z]/.test(command) && command.includes("etcd.conf.yml"))
    askCommand("etcd.conf.yml takes no ETCD_ variables. Give the drill `etcd({ environmentFile })`.");
  for (const service of matches(
    /(?<!\bssh .*)\bsystemctl (?:-\S+ )*(?:(?:re)?start|stop|(?:en|dis)able) (?:-\S+ )*([a-z][\w-]*)(?:\.service)?(?![\w.@-])/g,
  ))
    if (![...files, prior].some((text) => text.includes(`/${service}.service`)))
      askCommand(`The drill's machines have no service "${service}".`);
  for (const path of matches(/\/etc\/kubernetes\b|(?<=^|\s)\.\/[\w./-]+\.sh\b/g))
    if (
      row.isOwnText &&
      !(path.startsWith(".") && prior.includes(path.slice(2))) &&
      !files.some((file) => file.includes(path.replace(/^\./, "")))
    )
      askCommand(`The drill's machines have no ${path}.`);
  for (const program of programsIn(command).filter((name) => hasProgram?.(name) === false && !prior.includes(name)))
    if (!command.includes(`${program}()`) && !INTERACTIVE_COMMAND.test(command))
      askCommand(`The drill's machines have no program "${program}".`);
  const needsCertificate =
    programsIn(command).includes("etcdctl") && !/snapshot (?:restore|status)|\bversion\b|--cert\b/.test(command);
  if (needsCertificate && !/ETCDCTL_CERT=|etcdctl\.env/.test(script) && !isListed("ETCDCTL_CERT", source))
    ask(
      "variable",
      "ETCDCTL_*",
      `Nothing gives etcdctl its certificates. If your shells do, list ETCDCTL_* under "variables".`,
    );
  const hasBackup = earlier.some(({ part }) => part === "preparation") || /snapshot save|snap\/db/.test(script);
  if (/snapshot restore/.test(command) && !hasBackup && files.every((file) => file.startsWith("/etc/")))
    ask("backup", command, `No step saves this snapshot. Add { snapshot: PATH, on: MACHINE } under "before".`);
}

/** Lists etcd's data folders among the paths that the commands remove, move or assign to a DATA_DIR variable. */
export function dataDirsIn(commands: string): readonly string[] {
  const paths = commands.matchAll(
    /(?:\b(?:rm|mv) (?:-\w+ )*|DATA(?:_DIR)?=)"?(\/(?!etc\/|tmp\/)[\w./-]*etcd[\w./-]*)/g,
  );
  const folders = [...paths].map(([, path = ""]) => path.replace(/\/member\b.*|\/$/, ""));
  return folders.filter((folder) => !/backup|snap|restore|[.-](?:old|new|bak|broken|db|tgz|gz)/.test(folder));
}
