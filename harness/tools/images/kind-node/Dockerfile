# A node of kind, with what runbooks expect on a server. The base is the default image of kind 0.30, which its release
# notes pin by this digest. Where no registry answers, `drillbook install kind-images` gives another base.
ARG BASE=kindest/node:v1.34.0@sha256:7416a61b42b1662ca6ca89f02028ac133a309a2a30ba309614e8ec94d976dc5a
FROM $BASE
# busybox is the drill's application, and Python is for Ansible. sshd starts once it has the run's keys.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends busybox-static openssh-client openssh-server python3 rsync sudo \
  && systemctl disable ssh \
  && rm -rf /etc/ssh/ssh_host_* /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
