# What MicroK8s needs on a drill's machine, which has no cgroup controllers and cannot change the kernel.
# The snap reads this file when it is installed (https://microk8s.io/docs/ref-launch-config).
version: 0.2.0
extraKubeletArgs:
  --cluster-domain: cluster.local
  --cluster-dns: 10.152.183.10
  --cgroups-per-qos: "false"
  --enforce-node-allocatable: '""'
  # No pod could start, so the scheduler must leave them pending.
  --max-pods: "0"
  # The kubelet would measure the host's memory and disk, and taint its Node.
  --eviction-hard: '""'
extraKubeProxyArgs:
  --conntrack-max-per-core: "0"
extraConfigFiles:
  # A Node is ready only once it has a network. Calico's pod would write this.
  cni-network/99-loopback.conflist: '{ "cniVersion": "0.3.1", "name": "loopback", "plugins": [{ "type": "loopback" }] }'
