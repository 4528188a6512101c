// @images kind-images@1.34
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { runProject, writeRepository } from "../../../fixtures/helpers/sites/run-project.ts";

const SITE = `
versions: { kubernetes: 1.34.1, etcdctl: 3.6.14 }
hosts:
  cp-alpha: { address: 192.0.2.11, aliases: [api.example.test] }
  w1.example.test: { address: 192.0.2.21, role: worker }
users:
  ops: { sudo: true, kubeconfig: true }
stubs: [apt-get, cri-docker.service, "https://status.example.test"]
kubeadm: hosts/cp-alpha/etc/kubernetes/our-cluster.yaml
setup: prepare.sh
`;

const KUBEADM = `
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
networking: { podSubnet: 10.32.0.0/12 }
etcd:
  local:
    dataDir: /data/etcd
    extraArgs: [{ name: heartbeat-interval, value: "150" }]
apiServer:
  extraArgs:
    - { name: audit-policy-file, value: /etc/kubernetes/audit.yaml }
    - { name: audit-log-path, value: /var/log/audit/api.log }
    - { name: encryption-provider-config, value: /etc/kubernetes/pki/secrets.yaml }
    - { name: oidc-ca-file, value: /etc/kubernetes/pki/oidc.crt }
  extraVolumes:
    - { name: policy, hostPath: /etc/kubernetes/audit.yaml, mountPath: /etc/kubernetes/audit.yaml, pathType: File }
    - { name: log, hostPath: /var/log/audit, mountPath: /var/log/audit }
scheduler:
  extraArgs: [{ name: profiling, value: "false" }]
`;

const PKI = "/etc/kubernetes/pki/etcd";

const RUNBOOK = `# Restore

\`\`\`sh
ssh ops@api.example.test
kubectl get node w1.example.test
kubectl get configmap from-setup
kubectl --namespace kube-system get pod etcd-cp-alpha
kubectl --server https://api.example.test:6443 get --raw /readyz
sudo grep heartbeat-interval=150 /etc/kubernetes/manifests/etcd.yaml
sudo grep profiling=false /etc/kubernetes/manifests/kube-scheduler.yaml
sudo grep encryption-provider-config /etc/kubernetes/manifests/kube-apiserver.yaml
sudo test -f /var/log/audit/api.log
etcdctl version | grep 3.6.14
sudo etcdctl --endpoints https://192.0.2.11:2379 --cacert ${PKI}/ca.crt --cert ${PKI}/server.crt --key ${PKI}/server.key snapshot save /var/backups/etcd.db
exit
curl --fail https://status.example.test/backup
make ping
\`\`\`

\`\`\`sh
sudo systemctl restart cri-docker
sudo apt-get install --yes etcd-client
curl --fail https://status.example.test/restore
sudo mv /etc/kubernetes/manifests /etc/kubernetes/stopped && sudo mkdir /etc/kubernetes/manifests
while [ -n "$(sudo crictl ps --quiet --name '^(etcd|kube-apiserver)$')" ]; do sleep 1; done
sudo rm -r /data/etcd
sudo etcdutl snapshot restore /var/backups/etcd.db --data-dir /data/etcd --bump-revision 1000000000 --mark-compacted \\
  --name cp-alpha --initial-advertise-peer-urls https://192.0.2.11:2380 --initial-cluster cp-alpha=https://192.0.2.11:2380
sudo mv /etc/kubernetes/stopped/*.yaml /etc/kubernetes/manifests/
until kubectl --request-timeout=5s get --raw /readyz; do sleep 1; done
\`\`\`
`;

const PLAN = `runbook: runbook.md
before: [{ block: from-setup, on: workstation, backup: true }]
steps: [{ block: cri-docker, on: cp-alpha }]
`;

const DRILL = `import { crashLoop, defineDrill, kind } from "drillbook";
export default defineDrill({
  title: "own",
  cluster: kind({ site: "../../site" }),
  fault: crashLoop({ targets: "all" }),
  objectives: { rto: "5m", rpo: "1h" },
});`;

test("restores a site's control plane with its own names, addresses, users and folders", async (context) => {
  await programsOrSkip(context, "kind", "ansible-playbook");
  const project = await writeRepository({
    "site/site.yaml": SITE,
    "site/prepare.sh": "kubectl create configmap from-setup\n",
    "site/hosts/cp-alpha/etc/kubernetes/our-cluster.yaml": KUBEADM,
    "site/hosts/cp-alpha/etc/kubernetes/audit.yaml":
      "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [level: None]\n",
    "drills/own/drill.ts": DRILL,
    "drills/own/runbook.md": RUNBOOK,
    "drills/own/runbook.plan.yaml": PLAN,
    Makefile: "ping:\n\tansible-playbook --inventory 192.0.2.21, --user ops --become ping.yml\n",
    "ping.yml": "- { hosts: all, gather_facts: false, tasks: [command: systemctl is-active kubelet] }\n",
  });

  const verdict = await runProject(project, { markdown: "drills/own/runbook.md" });

  expect(verdict).toMatch(/^PASSED/m);
  expect(verdict).toMatch(/A stub that does nothing replaced .*cri-docker\.service/);
  expect(verdict).toMatch(
    /These parts of your site were not applied: kubernetes 1\.34\.1 .*--oidc-ca-file; networking\.podSubnet\./,
  );
});
