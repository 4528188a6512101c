# Recreates kind's node image from Debian packages. It uses bookworm, whose systemd still boots on cgroup v1.
ARG BASE=debian:bookworm-slim
FROM $BASE
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
    ca-certificates conntrack containernetworking-plugins curl dbus ebtables ethtool iproute2 iptables jq kmod mount nftables pigz procps \
    runc socat systemd systemd-sysv \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
COPY files /
COPY programs /usr/bin/
ARG PAUSE_IMAGE
RUN sed -i "s|PAUSE_IMAGE|$PAUSE_IMAGE|" /etc/containerd/config.toml
# Start only containerd and the kubelet. A container needs none of the units for devices, terminals or temporary files.
RUN ctr oci spec | jq 'del(.process.rlimits)' >/etc/containerd/cri-base.json \
  && mkdir -p /opt/cni /etc/kubernetes/manifests /var/lib/kubelet && ln -s /usr/lib/cni /opt/cni/bin \
  && rm -f /etc/systemd/system/*.wants/* /lib/systemd/system/multi-user.target.wants/* /lib/systemd/system/local-fs.target.wants/* \
    /lib/systemd/system/basic.target.wants/* /lib/systemd/system/sysinit.target.wants/systemd-tmpfiles-setup.service \
    /lib/systemd/system/sockets.target.wants/*udev* /lib/systemd/system/sockets.target.wants/*initctl* \
  && systemctl enable containerd.service kubelet.service \
  && systemctl mask systemd-binfmt.service getty.target console-getty.service \
  && systemctl set-default multi-user.target && ln -sf /lib/systemd/systemd /sbin/init
ENV container=docker
STOPSIGNAL SIGRTMIN+3
