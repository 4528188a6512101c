/** Tools: finds or makes the external programs, with their versions for the record. */
export { askProgram, type ProgramAnswer } from "./ask.ts";
export { dockerClient, dockerImage, findEngine, requireImage } from "./docker.ts";
export { inspectDocker, inspectTools, type DockerReport, type ToolReport } from "./inspect.ts";
export { inspectK6Script } from "./ask.ts";
export type { ProgramSourceId, ResolvedProgram, ToolMachine } from "./program.ts";
export { installedPrograms, resolvePrograms, type ResolveOptions } from "./resolve.ts";
