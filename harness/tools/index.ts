/** Finds or builds external programs. */
export { runAndCaptureOutput, inspectK6Script, type ProgramOutput } from "./command.ts";
export { builtImageReference, dockerClient, ensureImage, ensureImageBuilt, findEngine } from "./docker.ts";
export { installCommand } from "./debian-packages.ts";
export { inspectDocker, inspectTools, type DockerReport, type ToolReport } from "./inspect.ts";
export type { ProgramSourceId, ResolvedProgram, ToolHost } from "./program.ts";
export { installedPrograms, resolvePrograms, type ResolveOptions } from "./resolve.ts";
