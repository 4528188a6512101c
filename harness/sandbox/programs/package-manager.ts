/** Runs the programs that download for Drillbook, such as Go and pip, with the settings of Drillbook's own downloads. */
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CERTIFICATE_VARIABLES, certificateSettingsOf, trustedCertificates } from "./certificates.ts";
import { runCommand, type CommandOptions, type CommandResult } from "./command.ts";
import { withoutCredentials } from "./download.ts";
import type { ToolHost } from "./program.ts";
import { proxySettingsOf } from "./proxy.ts";

/** Like `runCommand`, with this computer's proxy and CAs in the variables that package managers read. */
export async function runPackageManager(
  host: ToolHost,
  file: string,
  args: readonly string[],
  options: CommandOptions,
): Promise<CommandResult> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-certificates-"));
  const bundle = join(folder.path, "certificates.pem");
  writeFileSync(bundle, trustedCertificates(host.environment));

  // The variables would override a CA in a file such as pip.conf. Without them, all but npm read the system's store.
  const namesCertificates = [...CERTIFICATE_VARIABLES, "SSL_CERT_DIR"].some((name) => host.environment[name]);
  const certificateSettings = namesCertificates ? certificateSettingsOf(bundle) : { NODE_EXTRA_CA_CERTS: bundle };

  const environment = { ...proxySettingsOf(host.environment), ...certificateSettings, ...options.environment };
  const result = await runCommand(host, file, args, { ...options, environment });
  return { ...result, stderr: withoutCredentials(result.stderr), error: withoutCredentials(result.error) };
}
