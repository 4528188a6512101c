/** A plain etcd as a StatefulSet, which can also run on the user's own cluster. */
import { z } from "zod";
import { definePlatform, makeAuthority, parseOptions, type Platform } from "../../api.ts";
import { accessOf, apply, applyFile, hostedSettings, LOW_RATE_SETTINGS, tlsSecret } from "../hosted/hosted.ts";

/** The options of `statefulSet()`. */
export interface StatefulSetOptions {
  /** An image of etcd 3.6 or later, with `etcd` and `etcdctl` on its PATH. Default: the one that kubeadm 1.34 uses. */
  readonly image?: string;
}

/**
 * Three etcd pods (etcd-0 to etcd-2) with 1 GiB volumes, in a new namespace that is deleted after the drill. They run on
 * the cluster that `--context` names, or else on kind. The runbook gets kubectl, with rights in that namespace only.
 * @throws DrillError `usage` for an unknown option.
 */
export function statefulSet(options: StatefulSetOptions = {}): Platform {
  const shape = {
    image: z
      .string()
      .regex(/^[\w./:@-]+$/)
      .optional(),
  };
  const { image = "registry.k8s.io/etcd:3.6.5-0" } = parseOptions("statefulSet", options, shape);
  return definePlatform({
    name: "statefulset",
    store: "etcd",
    members: ["etcd-0", "etcd-1", "etcd-2"],
    member: { runsAs: { statefulSet: "etcd", service: "etcd", claim: "data" }, dataDir: "/" },
    programs: { kubectl: "built-in" },
    settings: {
      ...hostedSettings("keys"),
      // Every request passes through the API server and the kubelet, perhaps in another region.
      ...LOW_RATE_SETTINGS,
      // Pulling the image and attaching the volumes can take minutes in a cloud.
      steadyWithinMs: 300_000,
      convergeWithinMs: 180_000,
      restartWithinMs: 180_000,
    },
    setup: async (site) => {
      const [ca, domain] = [await makeAuthority("etcd-ca"), `etcd.${site.namespace}.svc`];
      await apply(site, [await tlsSecret(ca, "etcd-tls", ["127.0.0.1", `*.${domain}`])]);
      await applyFile(site, new URL("etcd.yaml", import.meta.url), { IMAGE: image, DOMAIN: domain });
      return accessOf(ca);
    },
  });
}
