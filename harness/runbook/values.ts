/** Substitutes the values from a `.drill.yaml` into a plan, and reports anything that the drill's machines lack. */
import { unknownName } from "../core/index.ts";
import type { Variant, RunbookPart } from "../ledger/index.ts";
import { ROLE_VARIABLE, variablePrefix } from "../store/index.ts";
import type { RunbookSource } from "./binding.ts";
import { programsIn } from "./commands/read.ts";
import { PLACEHOLDER, syntaxNodes } from "./commands/split.ts";
import { parseHostTable, looksLikeHost, wholeWord } from "./machines.ts";
import { hasStepAttributes, buildPlan, type Plan, type Question, type Row } from "./plan.ts";
import { runsInVariant, WORKSTATION_ROLE } from "./runbook.ts";
import { excerpt } from "./prose.ts";

/** What a drill offers a runbook: its machines, their names, and the files and programs on them. */
export interface RunEnv {
  readonly nodes: readonly string[];
  readonly members: readonly string[];
  readonly roles: Readonly<Record<RunbookPart, readonly string[]>>;
  /** The members' data folder. Defaults to `/var/lib/etcd`. */
  readonly dataDir?: string | undefined;
  readonly variant?: Variant | undefined;
  /** The paths of the cluster's files on a machine. If omitted, the runbook's paths and hosts are not checked. */
  readonly files?: readonly string[] | undefined;
  /** Tells whether the drill's machines have a program. If omitted, programs are not checked. */
  readonly hasProgram?: ((name: string) => boolean) | undefined;
}

/** Expands `survivor`, `n1, n2` or `each replacement` to roles and nodes. Unknown names pass through. */
export function expandMachineNames(target: string, { members, roles }: RunEnv): readonly string[] {
  return target.split(/,\s*/).flatMap((word) => {
    const group = /^each (.+)/.exec(word)?.[1];
    if (/^(?:member|node|server)$/.test(group ?? "")) return members;
    const groupRoles = roles.recovery.filter((role) => role.replace(/-\d+$/, "") === group);
    return groupRoles.length > 0 ? groupRoles : [word];
  });
}

/** Lists the machine names that a step can run on. */
export function machineNames({ nodes, roles }: RunEnv, part: RunbookPart): readonly string[] {
  const groups = roles[part].flatMap((role) => (role.endsWith("-1") ? [`each ${role.slice(0, -2)}`] : []));
  return [...new Set([WORKSTATION_ROLE, ...roles[part], ...groups, "each member", ...nodes])];
}

const ENDLESS_COMMAND =
  /^(?:sudo )?(?:watch |etcd (?![^]*(?:&$|--version|--help)))|\b(?:get\b.*\s(?:-w|--watch)(?![ =](?:table|json|fields|simple))|(?:tail|logs|journalctl)\b[^|;]*\s(?:-[a-z]*[fF][a-z]*|--follow))(?:\s|$)|\betcdctl\b.* watch /;
const INTERACTIVE_COMMAND =
  /^(?:sudo )?(?:vim?|nano|emacs|sudoedit|\$EDITOR|h?top|read(?!.*<)|(?:kubectl|oc|talosctl|systemctl)\b.* edit)(?: |$)/;
/** Matches the variables that bash or the drill's machines set (docs/writing-a-drill.md). */
const PRESET_VAR =
  /^(?:HOME|PATH|USER|HOSTNAME|(?:OLD)?PWD|RANDOM|SECONDS|E?UID|IFS|REPLY|PIPESTATUS|BASH\w*|_|(?:CLIENT|PEER)_URL|NODE_(?:NAME|ADDRESS)|ETCDCTL_(?:ENDPOINTS|CACERT|CERT|KEY))$/;
const HOST_IN_COMMAND_PATTERN =
  /\/\/([\w.-]+):23(?:79|80)|\bssh(?: -[iplJoF] \S+| -\w+)* (?:\w+@)?(\w[\w.-]*)(?=\s|$)|(?<=\b(?:scp|rsync) .*)(?<=[ @])([\w.-]+):|(?<=\bfor (?:\w+) in (?:\S+ )*)([a-z][\w.-]*)(?=(?: \S+)*(?:;|\n)\s*do\s+(?:ssh|scp|rsync) )|member add (\w[\w.-]*)|(?<=[ ,="])([a-z][\w.-]*)(?==https?:\S+?:2380)|(?<![\w.])(\d{1,3}(?:\.\d{1,3}){3})(?![\w.]|\/\d)/g;
/** Patterns of common runbook values, each with the replacement to suggest for the drill's machines. */
const SUGGESTED_VALUES = [
  [/^http:\/\/$/, "https://"],
  [/@$/, "root@"],
  [/^\.\w/, ""],
  [/^\/.*\bca\.(?:crt|pem)$/, "/etc/etcd/pki/ca.crt"],
  [/^\/.*key(?:\.pem)?$/, "/etc/etcd/pki/client.key"],
  [/^\/.*\.(?:crt|pem)$/, "/etc/etcd/pki/client.crt"],
] as const;
const CERTIFICATE_OR_CONFIG_REGEX =
  /(?:--(?:cacert|cert|key)[= ]|ETCDCTL_(?:CACERT|CERT|KEY)=)["']?(\/[\w./-]+)|(?<![\w/])(\/etc\/[\w/.-]*etcd[\w.-]*)(?=["'\s]|$)/g;

/**
 * Substitutes the values from the `.drill.yaml` into the plan, and collects all open questions. Per-machine variables
 * become `{{NAME}}`, which the drill expands even in single quotes and over ssh.
 * @param env the drill's environment. If null, the checks that depend on it are skipped.
 */
export function resolvePlan(originalSource: RunbookSource, env: RunEnv | null): Plan {
  const hostNameByAddress = parseHostTable(originalSource.text);
  const source = withAddressAliases(originalSource, hostNameByAddress);
  const plan = buildPlan(source);
  const usesBinding = !hasStepAttributes(source.text);
  const questions = [...plan.questions];
  const rows: Row[] = [];
  for (const rawRow of plan.rows) {
    const needsValues = usesBinding && rawRow.how !== "skipped";
    const row = needsValues
      ? withVariables({ ...rawRow, ...markReplaced(rawRow, source), command: fillValues(rawRow, source) }, rows, source)
      : rawRow;
    if (needsValues) questions.push(...rowQuestions(row, rawRow.quote ?? excerpt(rawRow.command), rows, env));
    if (env !== null && row.on !== null && runsInVariant({ onlyIf: row.onlyIf ?? null }, env.variant ?? null)) {
      const names = machineNames(env, row.part);
      const phasePrefix = row.part === "preparation" ? "Before the fault: " : "";
      for (const name of (usesBinding ? expandMachineNames(row.on, env) : [row.on]).filter(
        (machine) => !names.includes(machine),
      ))
        questions.push({ line: row.block, message: phasePrefix + unknownName("machine", name, names) });
    }
    rows.push(row);
  }
  if (
    (questions.length === 0 || rows.length > 0) &&
    !rows.some(({ how, part }) => part === "recovery" && how !== "skipped")
  )
    questions.push({ line: 1, message: "The runbook has no step: it cannot recover anything." });
  if (
    source.binding.before !== undefined &&
    rows.length > 0 &&
    !rows.some(({ on, part }) => part === "preparation" && on !== null)
  )
    questions.push({ line: null, message: "The backup has no command to run.", answer: ["before"] });
  const runbookDataDirs = dataDirsIn(
    rows
      .filter(({ how }) => how !== "skipped")
      .map(({ command }) => command)
      .join("\n"),
  );
  const [dataDir = "/var/lib/etcd", firstDataDir] = [env?.dataDir, runbookDataDirs[0]];
  if (usesBinding && env?.files !== undefined && firstDataDir !== undefined && !runbookDataDirs.includes(dataDir)) {
    const line = rows.find(({ command }) => command.includes(firstDataDir))?.line ?? null;
    const message = `The members keep their data in ${dataDir}, not in ${firstDataDir}. Give the drill etcd({ dataDir }), or map the path.`;
    questions.push({ line, message, answer: ["values", firstDataDir], suggestion: dataDir });
  }
  const rewordedQuestions = questions.map((question): Question => {
    const machinePhrase = question.answer?.[0] === "machines" ? question.answer[1] : undefined;
    const [address, name] = [...hostNameByAddress].find((host) => host.some((word) => word === machinePhrase)) ?? [];
    return name === undefined
      ? question
      : { ...question, message: `Which machine is meant by "${name}" (${address})?`, answer: ["machines", name] };
  });
  const duplicateQuestionGroups = Map.groupBy(rewordedQuestions, ({ answer, line, message }) =>
    answer === undefined ? `${line} ${message}` : message,
  );
  return {
    ...plan,
    rows,
    questions: [...duplicateQuestionGroups.values()]
      .flatMap((group) => group.slice(0, 1))
      .sort((a, b) => (a.line ?? 0) - (b.line ?? 0)),
  };
}

/** Maps each host's IP address to the same machine as the host's name. */
function withAddressAliases(source: RunbookSource, hostNameByAddress: ReadonlyMap<string, string>): RunbookSource {
  const { machines } = source.binding;
  if (machines === undefined) return source;
  const aliases = [...hostNameByAddress].flatMap(([address, name]) =>
    machines[name] ? [[address, machines[name]] as const] : [],
  );
  return { ...source, binding: { ...source.binding, machines: { ...Object.fromEntries(aliases), ...machines } } };
}

/** Guesses etcd's data folders from the paths that the commands remove, move or assign to a DATA_DIR variable. */
export function dataDirsIn(commands: string): readonly string[] {
  const paths = commands.matchAll(
    /(?:\b(?:rm|mv) (?:-\w+ )*|DATA(?:_DIR)?=)"?(\/(?!etc\/|tmp\/)[\w./-]*etcd[\w./-]*)/g,
  );
  const folders = [...paths].map(([, path = ""]) => path.replace(/\/member\b.*|\/$/, ""));
  return folders.filter((folder) => !/backup|snap|restore|[.-](?:old|new|bak|broken|db|tgz|gz)/.test(folder));
}

/** Marks a command as `replaced` if a `.drill.yaml` value changes its program or a flag, not just a name or path. */
function markReplaced({ command, how }: Row, { binding, text }: RunbookSource): Partial<Row> {
  const [quote] =
    Object.entries(binding.values ?? {}).find(([key, value]) => {
      const isName = /^(?:<.*>|\{\{.*|[A-Z_]+|(?!-)[^\s=]*[\d./@-][^\s=]*)$/.test(key) || isShellVariable(key, text);
      return (
        new RegExp(wholeWord(key)).test(command) &&
        (!isName || /[;&|#\n]|(?:^|\s)-/.test(value) || command.startsWith(`${key} `))
      );
    }) ?? [];
  return how === "as written" && quote !== undefined ? { how: "replaced", quote } : {};
}

function isShellVariable(name: string, runbook: string): boolean {
  return /^\w+$/.test(name) && new RegExp(String.raw`\$\{?${name}\b|export ${name}=`).test(runbook);
}

function toRolePlaceholders(value: string, { text }: RunbookSource): string {
  return value.replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (match, braced?: string, unbraced?: string) => {
    const name = braced ?? unbraced ?? "";
    return ROLE_VARIABLE.test(name) && !PRESET_VAR.test(name) && !text.includes(`${name}=`) ? `{{${name}}}` : match;
  });
}

/** Substitutes all values in one pass, longest key first, so that substituted text is never replaced again. */
function fillValues({ command, how }: Row, source: RunbookSource): string {
  const { machines = {}, values = {} } = source.binding;
  const hostMappings = Object.entries(machines).filter(
    ([words, target]) => looksLikeHost(words) && !/[ ,]/.test(target) && !(words in values),
  );
  const substitutions = [
    ...Object.entries(values).map(([key, value]) =>
      isShellVariable(key, source.text)
        ? {
            key,
            from: String.raw`(?<=(?:^|[;\s])${key}=)(?:"[^"]*"|'[^']*'|<[^>]*>|\$\(.*\)|[^\s;])*`,
            to: `"${toRolePlaceholders(value, source)}"`,
          }
        : { key, from: wholeWord(key), to: toRolePlaceholders(value, source) },
    ),
    ...hostMappings.flatMap(([key, target]) => {
      const hostReplacement = (suffix: string): string =>
        target === WORKSTATION_ROLE ? target : `{{${variablePrefix(target)}_${suffix}}}`;
      return [
        { key, from: `(?<=//)${wholeWord(key)}(?!\\.)`, to: hostReplacement("ADDRESS") },
        { key, from: `${wholeWord(key)}(?!\\.\\w)`, to: hostReplacement(/^[\d.]+$/.test(key) ? "ADDRESS" : "NAME") },
      ];
    }),
  ].sort((a, b) => b.key.length - a.key.length);
  const text = how === "replaced" ? toRolePlaceholders(command, source) : command;
  if (substitutions.length === 0) return text;
  const combinedPattern = new RegExp(substitutions.map(({ from }) => `(${from})`).join("|"), "g");
  return text.replaceAll(
    combinedPattern,
    (match, ...groups: unknown[]) => substitutions[groups.findIndex((group) => group !== undefined)]?.to ?? match,
  );
}

/** Prepends assignments for shell variables that the runbook uses but never sets, with values from the `.drill.yaml`. */
function withVariables(row: Row, previousRows: readonly Row[], source: RunbookSource): Row {
  const { values = {} } = source.binding;
  const unsetNames = findUnsetVariables(
    row,
    previousRows.filter(({ on }) => on === row.on),
  ).filter((name) => name in values);
  return {
    ...row,
    command:
      unsetNames.map((name) => `${name}="${toRolePlaceholders(values[name] ?? "", source)}"; `).join("") + row.command,
  };
}

function findUnsetVariables(row: Row, previousRows: readonly Row[]): readonly string[] {
  const mayShareShell = ({ how, shells, on, part }: Row): boolean =>
    how !== "skipped" &&
    part === row.part &&
    shells.every((shell, depth) => row.shells[depth] === shell) &&
    (on === row.on || /each |,|null/.test(`${on}${row.on}`));
  const script = [...previousRows.filter(mayShareShell), row].map(({ command }) => command).join("\n");
  if (/(?:^|[;&] *)(?:source|\.|eval|export "?\$\S*) /m.test(script)) return [];
  const usedVariables = syntaxNodes(row.command).flatMap((node) => {
    if (node.type === "SimpleExpansion") return [node.text.slice(1)];
    return node.type === "ParameterExpansion" && node.operation?.type !== "Default" ? [node.parameter] : [];
  });
  return [...new Set(usedVariables)].filter(
    (name) =>
      /^[A-Za-z_]/.test(name) &&
      !new RegExp(String.raw`\b${name}\+?=|\b(?:for|read|mapfile)\b[^;$\n]* ${name}\b`).test(script),
  );
}

function rowQuestions(row: Row, quote: string, previousRows: readonly Row[], env: RunEnv | null): readonly Question[] {
  const { line, part } = row;
  const command = row.command.replace(/\s+# [^"'\n]*$/, "");
  const questions: Question[] = [];
  const addQuestion = (message: string, ...answer: NonNullable<Question["answer"]>): number =>
    questions.push({
      line,
      message,
      answer,
      suggestion: answer[0] === "values" ? SUGGESTED_VALUES.find(([key]) => key.test(answer[1] ?? ""))?.[1] : undefined,
    });
  const prefixes = env === null ? null : [...env.roles[part], ...env.nodes].map(variablePrefix);
  const isRoleVariable = (name: string): boolean => prefixes?.includes(ROLE_VARIABLE.exec(name)?.[1] ?? "") === true;

  for (const [placeholder] of command.matchAll(PLACEHOLDER)) {
    const [name = "", prefix] =
      (placeholder.startsWith("{") ? ROLE_VARIABLE.exec(placeholder.slice(2, -2)) : null) ?? [];
    if (prefix === undefined) addQuestion(`What is ${placeholder}?`, "values", placeholder);
    else if (prefixes !== null && !isRoleVariable(name))
      questions.push({ line, message: `$${name}: ${unknownName("machine", prefix, prefixes)}` });
  }
  for (const name of findUnsetVariables(row, previousRows).filter(
    (variable) => !PRESET_VAR.test(variable) && !isRoleVariable(variable),
  ))
    addQuestion(`Nothing sets $${name} in this shell.`, "values", name);
  if (ENDLESS_COMMAND.test(command) && !/\btimeout /.test(command))
    addQuestion(`"${quote}" never ends. Say what a person waits for.`, "do", quote);
  if (INTERACTIVE_COMMAND.test(command))
    addQuestion(`"${quote}" waits for a person. Say what it changes, as a command.`, "do", quote);
  if (/^(?:alias |(?:function )?(?:etcd[cu]tl|kubectl|systemctl) ?\(\))/.test(command))
    addQuestion(`"${quote}" does not last beyond its step. Skip it, and give the name a value.`, "skip", quote);
  if (env?.files === undefined) return questions;

  const { files, hasProgram, nodes } = env;
  const priorText = previousRows.map((earlierRow) => earlierRow.command).join("\n");
  for (const host of [...command.matchAll(HOST_IN_COMMAND_PATTERN)].map((match) => match.slice(1).join("")))
    if (![...nodes, WORKSTATION_ROLE, "localhost", "127.0.0.1", "0.0.0.0"].includes(host))
      addQuestion(`Which machine is meant by "${host}"?`, looksLikeHost(host) ? "machines" : "values", host);
  for (const [user] of command.matchAll(/(?<=\b(?:ssh|scp|rsync)\b.* )(?!root@)[\w-]+@/g))
    addQuestion(`Only root@ can log in to the drill's machines, not ${user}.`, "values", user);
  for (const path of [...command.matchAll(CERTIFICATE_OR_CONFIG_REGEX)].map((match) => match.slice(1).join(""))) {
    const isCreatedByRunbook = new RegExp(
      String.raw`(?:[^>]> ?|tee |-out |mkdir .*|\b(?:s?cp|mv) .*[ :])${RegExp.escape(path)}(?:\s*$| <)`,
      "m",
    ).test(`${priorText}\n${command}`);
    if (!isCreatedByRunbook && !files.some((file) => file.startsWith(path)))
      addQuestion(`The drill's machines have no ${path}. They have ${files.join(", ")}.`, "values", path);
  }
  if (/http:\/\/\S+:23(?:79|80)\b/.test(command))
    addQuestion("The drill's members speak https://, not http://.", "values", "http://");
  if (/\bETCD_[A-Z]/.test(command) && command.includes("etcd.conf.yml"))
    addQuestion(
      "etcd.conf.yml takes no ETCD_ variables. Give the drill `etcd({ environmentFile })`, or say what stands in.",
      "do",
      quote,
    );
  for (const [domain] of command.matchAll(/(?<=(?:@|\/\/|\bssh )"?\$\{?\w+\}?)(?:\.[a-z][\w-]*)+/g))
    addQuestion(`The drill's machines have no domain such as ${domain}.`, "values", domain);
  const hasBackup =
    previousRows.some((earlierRow) => earlierRow.part === "preparation") ||
    /snapshot save|snap\/db/.test(priorText + command);
  if (/snapshot restore/.test(command) && !hasBackup && files.every((file) => file.startsWith("/etc/")))
    addQuestion(
      "No step saves this snapshot. Name the heading of the backup, or give its command: { on: survivor, run: etcdctl snapshot save PATH }.",
      "before",
    );
  for (const program of programsIn(command).filter((name) => hasProgram?.(name) === false && !priorText.includes(name)))
    if (!command.includes(`${program}()`) && !INTERACTIVE_COMMAND.test(command))
      addQuestion(
        `The drill's machines have no program "${program}". Install it, or say what stands in for the command.`,
        "do",
        quote,
      );
  return questions;
}
