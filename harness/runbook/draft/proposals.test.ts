import { expect, test } from "vitest";
import { outlineOf, proposeControlPlanes, proposePlatform, whyNotDrillable } from "./index.ts";

const sh = (text: string): string => `\n\`\`\`sh\n${text}\n\`\`\`\n`;
const outline = (text: string) => outlineOf("r.md", text);

const RESTORE = sh("etcdutl snapshot restore /b/a.db");

test.each([
  [sh("systemctl start etcd-backup.service\nmv /etc/kubernetes/manifests/* ."), "kind"],
  [sh("mv /etc/kubernetes/manifests/* .\nsystemctl stop etcd"), "etcd"],
  [`We have left k3s behind.${sh("ssh k3s-old true\nsystemctl stop etcd")}`, "etcd"],
  [sh("helm upgrade cilium cilium/cilium\nkubeadm init"), "kind"],
  [sh("sudo microk8s stop"), "microk8s"],
  [sh("mv /etc/kubernetes/manifests/etcd.yaml .\nsystemctl stop etcd"), undefined],
  [`For our external etcd.${sh("mv /etc/kubernetes/manifests/* .")}`, undefined],
  [sh("docker stop etcd\nls /etc/etcd/"), undefined],
  [RESTORE, undefined],
  [sh("kubectl exec cache-0 -- valkey-cli save"), "kind"],
  [`# Our wiki's Helm chart on k3s${sh("kubectl cp wiki.db wiki-0:/data/")}`, "kind"],
  [sh("kubectl -n store exec etcd-0 -- etcdctl member list"), "container"],
])("proposes for %j the platform %s", (text, platform) => {
  expect(proposePlatform(outline(text)).value).toBe(platform);
});

test("leaves the platform open if a page covers both Docker Compose and Kubernetes", () => {
  const page = outline(sh("docker compose exec db restore") + sh("kubectl exec db-0 -- restore"));

  expect(proposePlatform(page)).toEqual({ value: undefined, lines: [3, 7] });
  expect(whyNotDrillable("r.md", page)).toBeUndefined();
});

test("says only that a page uses an unsupported platform, if it may also cover another", () => {
  const page = outline(sh("systemctl stop k3s") + sh("kubeadm reset"));

  expect(whyNotDrillable("r.md", page)?.message).toBe("This runbook uses k3s, which cannot be drilled.");
});

test.each([
  ["This is our only control plane. Restart the kubelet on all nodes.", "1"],
  ["On each control plane:", "3"],
  [sh("etcdutl snapshot restore a --initial-cluster a=https://a:2380"), "1"],
  [sh("etcdutl snapshot restore a --initial-cluster a=https://a:2380\netcdctl member add b"), "3"],
  [`Restart the kubelet on all nodes.${RESTORE}`, undefined],
])("proposes for %j %s control planes", (text, count) => {
  expect(proposeControlPlanes(outline(text)).value).toBe(count);
});
