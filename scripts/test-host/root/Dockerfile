# The test host's file system: Debian 13 as on a CI runner, with cgroup v2, AppArmor, nftables and Docker.
ARG BASE=debian:trixie-slim
FROM $BASE
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
    apparmor ca-certificates curl dbus dbus-user-session docker-cli docker.io git iproute2 iptables jq kmod libpam-systemd \
    login nftables openssh-client openssh-server perl procps sudo systemd systemd-sysv udev uidmap \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb \
  && useradd --create-home --shell /bin/bash --groups docker tester \
  && mkdir /input /output
COPY files /
