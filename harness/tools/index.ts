/** Finds or builds external programs. */
export { runAndCaptureOutput, inspectK6Script, type ProgramOutput } from "./command.ts";
export { dockerClient, ensureImageBuilt, findEngine, ensureImagePulled } from "./docker.ts";
export { inspectDocker, inspectTools, type DockerReport, type ToolReport } from "./inspect.ts";
export type { ProgramSourceId, ResolvedProgram, ToolHost } from "./program.ts";
export { installedPrograms, resolvePrograms, type ResolveOptions } from "./resolve.ts";
