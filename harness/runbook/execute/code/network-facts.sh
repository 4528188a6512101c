#!/bin/sh
# Makes Ansible's network facts true on a machine (module_utils/facts/network/linux.py).

# Ansible takes the default address from this route.
ip route get 8.8.8.8 || ip route add 8.8.8.8 dev eth0

# It reads the interfaces from /sys, which shows the network of the namespace that mounted it.
if [ ! -e /sys/class/net/eth0 ]; then
  sys=$(mktemp -d)
  mount -t sysfs -o ro sysfs "$sys"
  for path in class/net devices/virtual/net; do
    mount --bind "$sys/$path" "/sys/$path"
  done
  umount "$sys"
  rmdir "$sys"
fi
