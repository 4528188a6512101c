import { expect, test } from "vitest";
import { unique } from "../../core/index.ts";
import { describeMissingDependency } from "./describe-missing-dependency.ts";
import { dependenciesAtStop } from "./of-stop.ts";

test.for([
  ["sed -i s/a/b/ /srv/unit", ["/srv/unit"]],
  ["tool --in=/srv/a /opt/b/*.conf </home/c >/tmp/log", ["/srv/a", "/opt/b", "/home/c"]],
  ["SETTINGS=/srv/a /opt/tool", ["/opt/tool", "/srv/a"]],
  ["cp /srv/a /srv/b", ["/srv/a"]],
  ["rm -f /srv/a", []],
  ["curl --cacert /srv/ca.pem -o /tmp/a https://n2/a", ["/srv/ca.pem"]],
  ["ssh -i /root/deploy ops@n2 cat /srv/a", ["ops", "/root/deploy", "n2:/srv/a"]],
  ['cat "$folder/a"', []],
  ["etcdctl get /registry/pods", []],
  ["kubectl exec db -- cat /data/a", []],
  ["etcdutl snapshot restore /srv/a.db", []],
] as const)("lists for %j: %j", ([command, expected]) => {
  const names = dependenciesAtStop(command).map(({ host, name }) => (host ? `${host}:${name}` : name));

  expect(unique(names)).toEqual(expected);
});

test.for([
  ["etcdctl --key /etc/kv/operator member list", '"certificates"'],
  ["ETCDCTL_KEY=/etc/kv/operator etcdctl member list", '"certificates"'],
  ["cat /etc/kv/operator-key.pem", '"certificates"'],
  ["ssh -i /root/deploy n2 sync", '"keys"'],
  ["cat /root/.ssh/id_ed25519", '"keys"'],
  ["kubectl --kubeconfig /root/admin get nodes", '"setup"'],
] as const)("advises generating the key of %j with %s", ([command, entry]) => {
  const [advice] = dependenciesAtStop(command).map((dependency) =>
    describeMissingDependency(
      { ...dependency, form: "markdown" },
      { origin: "site", packagesOn: "all", predatesEtcdutl: false },
    ),
  );

  expect(advice?.fix).toContain(entry);
  expect(advice?.fix).not.toContain("add it");
});
