/** Asks what the runbook's names for machines and its placeholders stand for. */
import { outputNameOf } from "../../plan/plan-file.ts";
import { LOAD_BALANCER_VARIABLE } from "../../../sandbox/cluster/index.ts";
import { excerpt } from "../../markdown/blocks.ts";
import { variablePrefix } from "../../../sandbox/store/index.ts";
import { UNANSWERED } from "../../plan/plan-file.ts";
import { wholeWord } from "../../plan/plan.ts";
import type { PlannedCommand } from "../../plan/planned-command.ts";
import { isHost, LOAD_BALANCER, machineNames } from "../../plan/values.ts";
import { removeKey } from "../document.ts";
import { UNNAMED } from "../entries.ts";
import { editCommands, runningCommandsOf, setFields, skipCommands } from "./edits.ts";
import { NOT_A_STEP, type Edit, type Menu, type MenuContext, type Option } from "./menu.ts";
import { entryWithLocation, withFollowingCommands, withLines } from "./step-menus.ts";

export function machineMenu(name: string, context: MenuContext): Menu {
  const { env, source } = context;
  const leading = runningCommandsOf(context).filter(({ block, entry }) => entry.on === name && block > 0);
  const commands = [...leading.flatMap((first) => withFollowingCommands(first, context)), ...usesOf(name, context)];

  const mapTo =
    (machine: string): Edit =>
    (document) =>
      document.setIn(["machines", name], document.createNode(machine));
  const askForEachBlock: Edit = (document) => {
    removeKey(document, "machines", name);
    for (const first of leading) setFields(document, entryWithLocation(first, context), { on: UNANSWERED });
  };

  const isOneHost = isHost(name, source);
  const machines = machineNames(env, "recovery").filter((machine) => !isOneHost || !machine.startsWith("each "));
  const options: Option[] = machines.map((label) => ({ label, edit: mapTo(label) }));
  if (env.hasLoadBalancer && leading.length === 0) {
    options.unshift({ label: LOAD_BALANCER, edit: mapTo(LOAD_BALANCER) });
  }
  if (!isOneHost) {
    options.push({ label: "several machines", prompt: "Which ones? Separate them with commas.", editFor: mapTo });
    if (leading.length > 1) options.push({ label: "it differs, so ask for each block", edit: askForEachBlock });
  }
  options.push({ label: NOT_A_STEP, edit: skipCommands(commands, context) });

  const question = name.startsWith(UNNAMED) ? "Where does this run?" : `Which machine is meant by "${name}"?`;
  return { question: withLines(question, commands, context), options };
}

export function valueMenu(name: string, context: MenuContext): Menu {
  const commands = usesOf(name, context);
  const loadBalancer = {
    label: "the load balancer's address",
    edit: setValue(name, `$${LOAD_BALANCER_VARIABLE}`, context),
  };
  const variableMenu = (): Menu => ({
    question: `Which one is ${name}? Those without a machine's name describe the machine that runs the command.`,
    options: variablesOf(context).map((label) => ({ label, edit: setValue(name, label, context) })),
  });

  return {
    question: withLines(`What is ${name} in the drill?`, commands, context),
    options: [
      {
        label: "a value that I type",
        prompt: `The value of ${name}:`,
        editFor: (value) => setValue(name, value, context),
      },
      { label: "a machine's name, address, URL or member ID", submenu: variableMenu },
      { label: "what an earlier command prints", submenu: () => outputMenu(name, context) },
      ...(context.env.hasLoadBalancer ? [loadBalancer] : []),
      { label: NOT_A_STEP, edit: skipCommands(commands, context) },
    ],
  };
}

function outputMenu(name: string, context: MenuContext): Menu {
  const running = runningCommandsOf(context);
  const [firstUse] = usesOf(name, context);
  const earlier = running.slice(0, firstUse && running.indexOf(firstUse)).filter(({ block }) => block > 0);
  const newVariable = ["SAVED", ...(name.toUpperCase().match(/[A-Z\d]+/g) ?? []), "OUTPUT"].join("_");

  const options = earlier.toReversed().map((planned): Option => {
    const saveOutput = outputNameOf(planned.entry) ?? newVariable;
    const edit: Edit = (document) => {
      editCommands(
        [planned],
        { saveOutput, ...(planned.entry.mayFail !== undefined && { mayFail: "false" }) },
        context,
      )(document);
      setValue(name, `$${saveOutput}`, context)(document);
    };
    return { label: `line ${planned.line}: ${excerpt(planned.command)}`, edit };
  });
  return {
    question: `Which command prints ${name}? It must be the only word on the last line of its output.`,
    options,
  };
}

export function memberIdMenu(id: string, question: string, context: MenuContext): Menu {
  const commands = usesOf(id, context);
  const variables = memberPrefixesOf(context).map((prefix) => `$${prefix}_MEMBER_ID`);
  const options = variables.map((label) => ({ label, edit: setValue(id, label, context) }));

  return {
    question: withLines(question, commands, context),
    options: [...options, { label: NOT_A_STEP, edit: skipCommands(commands, context) }],
  };
}

function usesOf(name: string, context: MenuContext): readonly PlannedCommand[] {
  // The name may be that of a variable, so it may follow a `$`.
  const pattern = new RegExp(`${wholeWord(name)}|\\$${RegExp.escape(name)}\\b`);
  return runningCommandsOf(context).filter(({ block, command }) => block > 0 && pattern.test(command));
}

function memberPrefixesOf({ env }: MenuContext): readonly string[] {
  return [...env.roles.recovery, ...env.members].map(variablePrefix);
}

function variablesOf(context: MenuContext): readonly string[] {
  const ofMembers = memberPrefixesOf(context).flatMap((prefix) =>
    ["NAME", "ADDRESS", "CLIENT_URL", "PEER_URL", "MEMBER_ID"].map((suffix) => `$${prefix}_${suffix}`),
  );
  return ["$NODE_NAME", "$NODE_ADDRESS", "$CLIENT_URL", "$PEER_URL", ...ofMembers];
}

/** Also answers the other spellings of a placeholder, such as `<node-ip>` for `<NODE_IP>`. */
function setValue(name: string, value: string, { source }: MenuContext): Edit {
  const { values = {} } = source.plan;
  const normalize = (key: string): string => (key.startsWith("<") ? key.toLowerCase().replaceAll(/[ _]/g, "-") : key);
  const spellings = Object.keys(values).filter(
    (key) => normalize(key) === normalize(name) && values[key] === values[name],
  );

  return (document) => {
    for (const key of spellings) document.setIn(["values", key], document.createNode(value));
  };
}
