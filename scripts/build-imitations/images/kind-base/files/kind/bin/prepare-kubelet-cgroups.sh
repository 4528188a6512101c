#!/bin/bash
# Runs before each start of the kubelet, which expects its cgroup root to exist with all controllers.
set -eu
cd /sys/fs/cgroup

if [[ ! -e cgroup.controllers ]]; then
  # On cgroup v1, the entrypoint has made the folders, but systemd prunes its own hierarchy.
  mkdir -p systemd/kubelet systemd/kubelet.slice
  exit
fi

# A cgroup v2 passes controllers down only while it holds no process (cgroups(7)). So this fails if a `docker exec` has
# entered the node's root cgroup before systemd left it (kind#2409).
for group in . kubelet kubelet.slice; do
  mkdir -p "$group"
  read -ra controllers <"$group/cgroup.controllers"
  echo "${controllers[*]/#/+}" >"$group/cgroup.subtree_control"
done
