#!/bin/bash
# Usage: hide-host.sh COMMAND...
# Runs at each boot of a privileged machine, in its root directory. It covers the files through which the machine could
# change the host, and then runs the command.
set -eu

readonly copies=run/.drillbook-kernel

# systemd, the kubelet and a runbook's `sysctl` get plain files. Only the network's settings belong to the machine.
copy_kernel_settings() {
  local real=$copies/proc folder name

  # A pod with a user namespace can mount /proc only if the node has one mount of it that nothing covers.
  mkdir -p "$real"
  mount -t proc proc "$real"

  for folder in proc/sys/*; do
    [[ $folder != proc/sys/net ]] || continue

    # Some settings, such as vm.drop_caches, can only be written. They start as empty files.
    cp --recursive --one-file-system "$folder" "$copies" 2>/dev/null || true
    find "$folder" -xdev -type f -printf "$copies/${folder##*/}/%P\0" | xargs --null --no-run-if-empty touch
    mount --bind "$copies/${folder##*/}" "$folder"
  done

  # These have another value for each reader or namespace.
  for name in random hostname domainname; do
    mount --bind "$real/sys/kernel/$name" "proc/sys/kernel/$name"
  done
}

# Usage: cover FILE TEXT
cover() {
  [[ -e $1 ]] || return 0

  echo "$2" >"$copies/${1##*/}"
  mount --bind "$copies/${1##*/}" "$1"
}

# Docker gives a privileged container every device of the host: its disks, and also its watchdog and its memory.
remove_devices() {
  local device

  # On some hosts, kind mounts the host's own directory here.
  if mountpoint --quiet dev/mapper; then umount dev/mapper; fi

  # In any other file system, such as devtmpfs, these would be the host's own files.
  [[ $(findmnt --noheadings --output FSTYPE --target dev | tail -n 1) == tmpfs ]]

  while read -r -d '' device; do
    case ${device#dev/} in
      null | zero | full | random | urandom | tty | console | ptmx | kmsg | fuse | net/tun) ;;
      *) rm "$device" ;;
    esac
  done < <(find dev -xdev \( -type b -o -type c \) -print0)
}

# On btrfs, the kubelet starts only if its file system's source is a block device (getBtrfsMajorMinorIds in cAdvisor).
# Nobody can open this one. Privileged pods don't get it, because runtimes skip symlinks.
replace_btrfs_sources() {
  local source

  while read -r source; do
    [[ $source == /dev/* ]] || continue

    [[ -e $copies/no-disk ]] || mknod "$copies/no-disk" b 0 0
    mkdir -p ".${source%/*}"
    ln -sf "/$copies/no-disk" ".$source"
  done < <(findmnt --list --noheadings --nofsroot --types btrfs --output SOURCE)
}

copy_kernel_settings

# The kernel has one boot id for all machines. The kubelet and Ansible's `reboot` notice a reboot by a new one.
cover proc/sys/kernel/random/boot_id "$(</proc/sys/kernel/random/uuid)"
cover proc/swaps "$(head -n 1 proc/swaps 2>/dev/null)"
cover proc/sysrq-trigger ''

remove_devices
replace_btrfs_sources

exec "$@"
