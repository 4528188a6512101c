/** A password-protected image registry, like Deckhouse's. The first master pulls all images but the sandbox image from here. */
import type { Platform } from "drillbook";
import type { SetupContext } from "drillbook/extend";

/** The CNCF's registry server. */
const IMAGE = "registry:2";

/** These credentials are not secret: the registry holds public images, and only the run's network can reach it. */
const LOGIN = "drill";
const HTPASSWD = "drill:$2b$04$drillbookdrillbookdrieJQhAtANp/iAejoZ6/XMfvkE42hYo9wW\n";
const CONFIG_DIR = "/etc/docker/registry";

export function withPrivateRegistry(base: Platform): Platform {
  return {
    ...base,
    kind: { ...base.kind, images: [IMAGE] },
    programs: {
      ...base.programs,
      "keep-sandbox-image": { file: new URL("keep-sandbox-image.sh", import.meta.url) },
      "use-private-registry": { file: new URL("use-private-registry.sh", import.meta.url) },
    },
    setup: async (context) => {
      await context.node("master-0").run("keep-sandbox-image");
      await startRegistry(context);
      return base.setup(context);
    },
  };
}

/** Starts the registry, and pushes the first node's images to it. As in Deckhouse, all but the static pods get its login from a Secret. */
async function startRegistry(context: SetupContext): Promise<void> {
  const config = {
    version: "0.1",
    http: { addr: ":5000" },
    storage: { filesystem: { rootdirectory: "/var/lib/registry" } },
    auth: { htpasswd: { realm: "drill", path: `${CONFIG_DIR}/htpasswd` } },
  };

  const files = { [`${CONFIG_DIR}/config.yml`]: JSON.stringify(config), [`${CONFIG_DIR}/htpasswd`]: HTPASSWD };
  const registry = `${await context.startContainer(IMAGE, files)}:5000`;

  await context.node("master-0").run(`use-private-registry ${registry} ${LOGIN}`, { timeout: "5m" });
}
