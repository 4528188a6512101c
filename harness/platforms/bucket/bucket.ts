/** An S3 bucket for backups, on the workstation. */
import { z } from "zod";
import { definePlatform, parseOptions, type Machine, type Platform } from "../../api.ts";

/** The options of `withBucket()`. */
export interface BucketOptions {
  /** Default: `backups`. */
  readonly name?: string;
  /** The name of rclone's remote, and of mc's alias. Default: `s3`. */
  readonly remote?: string;
  /** Also installs the AWS CLI, version 1. It needs pip, and adds 150 MB to each node of kind. Default: false. */
  readonly aws?: boolean;
}

const ENDPOINT = "http://workstation:9000";
/** These are no secret: only the run's machines reach the server. */
const [KEY_ID, KEY] = ["drillbook", "drillbook-bucket"];
const FOLDER = "/srv/s3";

/**
 * Adds an S3 bucket that outlives the nodes. `rclone serve s3` serves it from the workstation. Every machine, also a
 * replacement, has `rclone` and `mc`, and root's settings for them and for `aws`.
 * @throws DrillError `usage` for an unknown option.
 */
export function withBucket(platform: Platform, options: BucketOptions = {}): Platform {
  const word = z
    .string()
    .regex(/^[a-z\d][a-z\d.-]+$/, "expected a name such as etcd-backups.")
    .optional();
  const schemas = { name: word, remote: word, aws: z.boolean().optional() };
  const { aws = false, name = "backups", remote = "s3" } = parseOptions("withBucket", options, schemas);
  const alias = { url: ENDPOINT, accessKey: KEY_ID, secretKey: KEY, api: "S3v4", path: "on" };
  const files = {
    ".config/rclone/rclone.conf": `[${remote}]\ntype = s3\nprovider = Rclone\nendpoint = ${ENDPOINT}\naccess_key_id = ${KEY_ID}\nsecret_access_key = ${KEY}\n`,
    ".mc/config.json": JSON.stringify({ version: "10", aliases: { [remote]: alias } }),
    ".aws/config": `[default]\nregion = us-east-1\nendpoint_url = ${ENDPOINT}\ns3 =\n  addressing_style = path\n`,
    ".aws/credentials": `[default]\naws_access_key_id = ${KEY_ID}\naws_secret_access_key = ${KEY}\n`,
  };
  const configure = async (host: Machine): Promise<void> => {
    for (const [path, content] of Object.entries(files)) await host.write(`/root/${path}`, content, 0o600);
  };
  return definePlatform({
    ...platform,
    programs: { rclone: "built-in", mc: "built-in", ...(aws && { aws: "built-in" }), ...platform.programs },
    install: async (node) => configure(node).then(async () => platform.install?.(node)),
    setup: async (site) => {
      await configure(site.workstation);
      await site.workstation.run(`mkdir -p ${FOLDER}/${name}
        systemd-run --unit=s3 rclone serve s3 --addr=:9000 --auth-key=${KEY_ID},${KEY} ${FOLDER}
        until (: </dev/tcp/workstation/9000) 2>/dev/null; do sleep 0.05; done`);
      return platform.setup(site);
    },
  });
}
