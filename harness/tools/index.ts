/** Finds or builds external programs. */
export { askProgram, inspectK6Script, type ProgramAnswer } from "./command.ts";
export { dockerClient, dockerImage, findEngine, requireImage } from "./docker.ts";
export { inspectDocker, inspectTools, type DockerReport, type ToolReport } from "./inspect.ts";
export type { ProgramSourceId, ResolvedProgram, ToolMachine } from "./program.ts";
export { installedPrograms, resolvePrograms, type ResolveOptions } from "./resolve.ts";
