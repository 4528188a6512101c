#!/bin/sh
# Undoes what makes a container image no server, and turns off what cannot work in a machine of namespaces.
# It leaves what Drillbook must know about the image in /.drillbook-image.
set -eu
PATH=/usr/sbin:/usr/bin:/sbin:/bin
cd /.drillbook-image

python3 -c 'import sys; print("%d.%d" % sys.version_info[:2])' >python-version
cp /etc/os-release os-release

: >repositories
if command -v apt-get >/dev/null; then
  apt-get update --error-on=any
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI)' | sort -u >repositories
fi

# With this file, a package does not start its service (invoke-rc.d(8)).
rm -f /usr/sbin/policy-rc.d

# The build trusted the host's CAs, and each run has a host key of its own.
rm -rf /usr/share/drillbook-build /etc/ssh/ssh_host_*

# In a user namespace, root may neither raise a hard limit nor change its login id. That must not refuse a login.
find /etc/pam.d -type f -exec sed -i -E 's/^(session\s+)required(\s+pam_(limits|loginuid)\.so)/\1optional\2/' {} +

# These need the host's kernel or console. /tmp stays on the disk, where it takes none of the host's memory.
needs_host='
  console-getty.service dev-hugepages.mount modprobe@.service proc-sys-fs-binfmt_misc.automount sys-fs-fuse-connections.mount
  sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount systemd-binfmt.service systemd-modules-load.service
  systemd-networkd.service systemd-networkd-wait-online.service systemd-remount-fs.service systemd-udevd.service
  systemd-udev-trigger.service NetworkManager.service tmp.mount
'
# These would run at a random moment of a drill, and some take the package manager's lock.
housekeeping='
  apt-daily.timer apt-daily-upgrade.timer dnf-makecache.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service
  motd-news.timer
'
for unit in $needs_host $housekeeping; do
  ln -sf /dev/null "/etc/systemd/system/$unit"
done

# Without D-Bus's copy of the id, each machine has only its own.
rm -f /var/lib/dbus/machine-id
systemctl enable ssh.service 2>/dev/null || systemctl enable sshd.service
