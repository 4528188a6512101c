/** The messages of other programs which show that the drill lacks something. Each match names what is missing. */

/** These count whatever the code does next. */
export const LACKING: readonly RegExp[] = [
  // A program, from a shell or sudo.
  /(?<=(?:line \d+|sh: \d+|^sudo): )\S+: (?:command )?not found/m,

  // A host, from ssh, curl or Go.
  /Could not resolve hostname [\w.-]+/,
  /Could not resolve host: [\w-]+\s*?$/m,
  /lookup [\w.-]+(?= on \S+:53)/,
  /(?<=connect to host )\S+ port \d+: Network is unreachable/,

  // A program or a library, from Ansible.
  /(?<=\[Errno 2\] )No such file or directory: b'[\w.-]+'/,
  /Failed to import the required Python library \S+/,
  /Failed to find required executable \S+/,
];

/** These count only if the step stops the code. */
export const LACKING_AT_FAILURE: readonly RegExp[] = [
  // A file of the system, or one beside the code.
  /\/(?:etc|opt|usr)\/[\w./-]+'?: [Nn]o such file or directory/,
  /\/root\/runbook\/[\w./-]+'?: [Nn]o such file or directory/,
  /(?<=line \d+: )\.\.?\/\S+: No such file or directory/,
  /Could not find or access '.*?'/,

  // A service.
  /Unit \S+ not (?:found|loaded)/,
  /Could not find the requested service \S+/,

  // An argument or a variable.
  /(?<=(?:line|sh:) \d+: )\$?\d: .+/,
  /(?<=(?:line|sh:) \d+: )[A-Z_]+: unbound variable/,
  /(?<=(?:line|sh:) \d+: )[A-Z_]+: parameter n.+/,
  /'\w+' is undefined/,

  // A collection or a role of Ansible.
  /couldn't resolve module\/action '.*?'/,
  /the role '.*?' was not found/,
];

/** The first of these messages in the output. */
export function findMessage(output: string, messages: readonly RegExp[]): string | undefined {
  const matches = messages.map((message) => message.exec(output)).filter((match) => match !== null);
  const [earliest] = matches.toSorted((a, b) => a.index - b.index);
  return earliest?.[0];
}
