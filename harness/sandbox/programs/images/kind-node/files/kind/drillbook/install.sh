#!/bin/sh
# Runs once while the image is built. It connects the files that Drillbook adds with kind's own.
set -eu

chmod 755 /kind/drillbook/*.sh

# A server has these names for systemctl.
for name in halt poweroff reboot shutdown; do
  ln -sf /usr/bin/systemctl "/usr/sbin/$name"
done

ln -sf /kind/drillbook/confinement/modprobe /usr/sbin/modprobe

runc=$(command -v runc)
mv "$runc" /kind/drillbook/runc
ln -s /kind/drillbook/runc.sh "$runc"

# From 1.35 on, the kubelet refuses a host with cgroup v1. Unlike a setting in its file, a flag outlasts `kubeadm init`.
sed -i 's/^KUBELET_EXTRA_ARGS=/&--fail-cgroupv1=false /' /etc/default/kubelet

# containerd starts every container from this specification.
spec=/etc/containerd/cri-base.json
jq '.hooks.createContainer += [{ path: "/kind/drillbook/prepare-container.sh" }]' "$spec" >"$spec.new"
mv "$spec.new" "$spec"

cat >>/etc/containerd/config.toml <<TOML

[plugins."io.containerd.grpc.v1.cri".registry]
  config_path = "/etc/containerd/certs.d"
TOML
systemctl enable drillbook-mirror.socket

# If the manifest has that comment, kind makes kindnet call the API under a container's name, which a runbook's new
# certificate would lack. Every certificate has the name `kubernetes`, which Docker's DNS resolves here.
endpoint='{ name: CONTROL_PLANE_ENDPOINT, value: "kubernetes:6443" }'
sed -i -e '/would you kindly patch this file/d' -e "s/^\( *- \).*name: POD_SUBNET.*/\1$endpoint\n&/" /kind/manifests/default-cni.yaml
