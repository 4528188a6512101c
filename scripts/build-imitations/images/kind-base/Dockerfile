# Stands in for kind's node image. Its Debian, packages and paths are those of images/base in kind 0.33.
# Install nothing else here: what Drillbook needs belongs in harness/sandbox/programs/images/kind-node, which users get too.
# As in kind, files/etc/default/kubelet does not end with a newline, so `>>` would continue its last line.
ARG BASE=debian:trixie-slim

# kind builds these programs from source, so its image has no package of theirs.
FROM $BASE AS runtime
RUN apt-get update \
  && apt-get download containernetworking-plugins runc \
  && for package in *.deb; do dpkg --extract "$package" /unpacked; done \
  && mkdir -p /runtime/opt/cni/bin /runtime/usr/local/sbin \
  && cp /unpacked/usr/bin/runc /runtime/usr/local/sbin/ \
  && cd /unpacked/usr/lib/cni && cp host-local loopback portmap ptp /runtime/opt/cni/bin/

FROM $BASE
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
    ca-certificates conntrack curl e2fsprogs ethtool fuse-overlayfs iproute2 iptables jq kmod libseccomp2 mount nfs-common \
    nftables open-iscsi pigz procps systemd \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb /var/log/*
COPY --from=runtime /runtime /
COPY files /
ARG HELPER_IMAGE NETWORK_IMAGE PAUSE_IMAGE STORAGE_IMAGE
RUN sed -i -e "s|HELPER_IMAGE|$HELPER_IMAGE|" -e "s|NETWORK_IMAGE|$NETWORK_IMAGE|" -e "s|PAUSE_IMAGE|$PAUSE_IMAGE|" \
    -e "s|STORAGE_IMAGE|$STORAGE_IMAGE|" /etc/containerd/config.toml /kind/manifests/* \
  && ctr oci spec | jq 'del(.process.rlimits)' >/etc/containerd/cri-base.json \
  && mkdir -p /etc/kubernetes/manifests
# Start only containerd and the kubelet. A container needs none of the units for devices, terminals or temporary files.
RUN rm -f /etc/systemd/system/*.wants/* /lib/systemd/system/multi-user.target.wants/* /lib/systemd/system/local-fs.target.wants/* \
    /lib/systemd/system/basic.target.wants/* /lib/systemd/system/sysinit.target.wants/systemd-tmpfiles-setup.service \
    /lib/systemd/system/sockets.target.wants/*udev* /lib/systemd/system/sockets.target.wants/*initctl* \
  && systemctl enable containerd.service kubelet.service \
  && systemctl mask systemd-binfmt.service \
  && ln -s /lib/systemd/systemd /sbin/init
ENV container=docker
STOPSIGNAL SIGRTMIN+3
