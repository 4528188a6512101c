#!/bin/sh
# Installs what a machine needs to boot, to be logged in to, and to be observed, unless the image has it.
set -eu
PATH=/usr/sbin:/usr/bin:/sbin:/bin:/lib/systemd

# Each word is PROGRAM:DEBIAN_PACKAGE.
needs='
  systemd:systemd reboot:systemd-sysv dbus-send:dbus sshd:openssh-server ssh:openssh-client sudo:sudo python3:python3
  bash:bash perl:perl-base ip:iproute2 pgrep:procps curl:curl openssl:openssl tar:tar gzip:gzip find:findutils
  useradd:passwd setsid:util-linux
'

missing_programs=''
packages=''
for need in $needs; do
  if ! command -v "${need%:*}" >/dev/null; then
    missing_programs="$missing_programs ${need%:*}"
    packages="$packages ${need#*:}"
  fi
done

if command -v apt-get >/dev/null; then
  # Container images make apt and dpkg keep fewer files than on a server.
  rm -f /etc/apt/apt.conf.d/docker-* /etc/dpkg/dpkg.cfg.d/docker* /etc/dpkg/dpkg.cfg.d/excludes

  # Servers have the last three. Ansible's `apt` needs python3-apt, and netbase has /etc/services.
  apt-get update --error-on=any
  # shellcheck disable=SC2086
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends --no-upgrade \
    $packages ca-certificates netbase python3-apt
  apt-get clean
  rm -rf /var/lib/apt/lists/*
elif [ -n "$missing_programs" ]; then
  echo "E: It has no apt, so it must bring these programs itself:$missing_programs" >&2
  exit 1
fi

if [ ! -L /lib ]; then
  echo "E: Its /lib must be a symlink to /usr/lib, as it is since Debian 12 and Ubuntu 20.04" >&2
  exit 1
fi
