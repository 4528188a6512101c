/** Finds or builds external programs. */
export { refuseUnavailableVersion } from "./availability.ts";
export { ensureMachineImage } from "./base-image.ts";
export { certificateSettingsOf, trustedCertificates } from "./certificates.ts";
export { outputOf, runCommand, runAndCaptureOutput, inspectK6Script } from "./command.ts";
export {
  BASE_IMAGE,
  builtImageReference,
  dockerClient,
  dockerCommand,
  ensureImage,
  ensureImageBuilt,
  ensureImagePulled,
  findEngine,
  findImage,
  imageId,
  buildOnBase,
  isImitation,
  nameOnBase,
  officialImageOf,
  type DockerEngine,
  type NoDockerEngine,
} from "./docker.ts";
export { installCommand } from "./debian-packages.ts";
export {
  httpGet,
  isServerFailure,
  isTransient,
  MAX_REDIRECTS,
  redirectTarget,
  ServerError,
  withoutCredentials,
} from "./download.ts";
export { mirroredUrl, RETRY_DELAYS_MS } from "./fetch-file.ts";
export { inspectDocker, inspectTools, missingPrograms, type DockerReport, type ToolReport } from "./inspect.ts";
export { KUBERNETES } from "./families.ts";
export { DEFAULT_KUBERNETES, etcdOfKubeadm, kindNodeImage, LOAD_BALANCER_IMAGE } from "./kind-versions.ts";
export { IMAGES_DIR, localHost } from "./program.ts";
export type { OwnProgram, ResolvedProgram, ToolHost } from "./program.ts";
export {
  defaultVersionOf,
  installedPrograms,
  isMissingInVersion,
  programGroupOf,
  refuseOldVersion,
  resolvePrograms,
  type ResolveOptions,
} from "./resolve.ts";
export { runPackageManager } from "./package-manager.ts";
export { PROXY_VARIABLES, proxyFor, proxySettingsOf } from "./proxy.ts";
export { secureContextOf, sendRequest, type HttpResponse } from "./request.ts";
export { ANSIBLE_PROGRAM, resolveProgramsWithPackages, type AnsibleRequirements } from "./ansible-packages.ts";
export {
  ensurePackageLayer,
  requireLocalPackages,
  requirePackagesOfImage,
  surveyLocalPackages,
} from "./site-packages.ts";
export type { Snap, SnapFiles, UnpackedSnap } from "./snaps.ts";
export { unpackSnaps } from "./snaps.ts";
