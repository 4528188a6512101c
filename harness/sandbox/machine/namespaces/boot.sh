#!/bin/bash
# Mounts a machine's file systems, and then hands over to start-systemd.pl. It runs as PID 1 of new PID and mount
# namespaces, with the harness's rights. So the machine's root user cannot undo these mounts.
#
# Usage: boot.sh DISK PROGRAMS LOCAL PRIVILEGED USR_LAYERS [MOUNT_POINT]... -- [READ_ONLY_FOLDER MOUNT_POINT]... -- COMMAND...
# USR_LAYERS is empty, unless the machine comes from an image.
set -eu

disk=$1
programs=$2
local_folder=$3
is_privileged=$4
usr_layers=$5
shift 5

# Makes all mounts in a directory read-only.
make_read_only() {
  local mount_point
  while read -r _ _ _ _ mount_point _; do
    if [[ $mount_point/ == "$1/"* ]]; then
      mount -o remount,bind,ro "$mount_point"
    fi
  done <<<"$(</proc/self/mountinfo)"
}

# Copies the parts of /etc that belong to /usr. Not every system has all of them.
copy_etc() (
  cd /etc
  cp --archive --parents alternatives bash.bashrc ld.so.* localtime login.defs os-release profile protocols services \
    ssl/certs/ca-certificates.crt ssl/openssl.cnf "$disk/etc" 2>/dev/null || true
)

# Usage: mount_overlay DIRECTORY_OF_HOST MOUNT_POINT
mount_overlay() {
  local work=$local_folder/usr-work/${1//\//_}
  mkdir -p "$work"
  mount -t overlay -o "userxattr,lowerdir=$1,upperdir=$disk$1,workdir=$work" usr "$2"
}

# For each directory of /usr in which the machine has files, prints the nearest one that the host has. Parents come first.
list_own_usr() {
  local directory
  while read -r directory; do
    while [[ ! -d $directory ]]; do directory=${directory%/*}; done
    echo "$directory/"
  done <"$local_folder/own-usr" | sort -u
}

# An ordinary user may not overlay a directory that has a mount below it, since that would reveal what the mount covers
# (mount_namespaces(7)). So this makes only the directories with the machine's own files writable.
mount_usr_in_parts() {
  local directory last_mounted=none
  mkdir -p "$local_folder/usr"
  mount --rbind /usr "$local_folder/usr"
  make_read_only "$local_folder/usr"

  while read -r directory; do
    [[ $directory != "$last_mounted"* ]] || continue
    last_mounted=$directory

    refuse_link "${directory%/}"
    if ! mount_overlay "$directory" "$local_folder$directory" 2>/dev/null; then
      echo "it needs its own files in $directory, but the kernel refuses an overlay there, as it does if the host has a" \
        "mount below that directory. Run Drillbook as root, or move the site's files to /etc or /usr/local." >&2
      exit 1
    fi
  done <<<"$(list_own_usr)"

  mount --rbind "$local_folder/usr" "$disk/usr"
}

mount_usr_of_image() {
  mount -t overlay -o "userxattr,lowerdir=$usr_layers,upperdir=$disk/usr,workdir=$local_folder/work" usr "$disk/usr"
}

mount_usr_of_host() {
  # The folder usr of the disk keeps the machine's own files, and so never the host's.
  if [[ -d $local_folder/usr-work ]]; then
    mount_overlay /usr "$disk/usr" 2>/dev/null || mount_usr_in_parts
  else
    mount --rbind /usr "$disk/usr"
    make_read_only "$disk/usr"
  fi

  # The units that the host starts are not the machine's.
  for wants in /usr/lib/systemd/system/*.target.wants; do
    refuse_link "$wants"
    mount --bind "$local_folder/empty" "$disk$wants"
    mount -o remount,bind,ro "$disk$wants"
  done
  refuse_link /usr/local
}

# A mount would follow a link of the machine to the host.
refuse_link() {
  if [[ -d $local_folder/usr-work && $(realpath -m "$disk$1") != "$(realpath "$disk")$1" ]]; then
    echo "$1 is behind a link" >&2
    exit 1
  fi
}

# Keeps the disk's own /usr/local within reach, before the host's /usr covers it.
hold_usr_local_of_disk() {
  if [[ $(realpath -m "$disk/usr/local") != "$(realpath "$disk")/usr/local" ]]; then
    echo "/usr/local is behind a link" >&2
    exit 1
  fi
  mount --rbind "$disk/usr/local" "$local_folder/upper"
}

mount_usr_local() {
  local options="userxattr,lowerdir=$programs,upperdir=$local_folder/upper,workdir=$local_folder/work"
  if [[ ! -e $local_folder/usr-local-on-disk ]] && mount -t overlay -o "$options" local usr/local 2>/dev/null; then
    return
  fi

  if [[ $is_first_boot == true ]]; then
    cp -a "$programs/." "$local_folder/upper/"
  fi
  mount --rbind "$local_folder/upper" usr/local
}

mount_dev() {
  mount -t tmpfs -o mode=755,size=64k dev dev
  for device in null zero full random urandom tty; do
    : >"dev/$device"
    mount --bind "/dev/$device" "dev/$device"
    # The device still takes writes. This protects its mode, which is the host's.
    mount -o remount,bind,ro "dev/$device"
  done

  ln -s /proc/self/fd dev/fd
  ln -s fd/0 dev/stdin
  ln -s fd/1 dev/stdout
  ln -s fd/2 dev/stderr
  ln -s pts/ptmx dev/ptmx

  mkdir dev/pts dev/shm
  mount -t devpts -o newinstance,ptmxmode=666,mode=620 devpts dev/pts
  mount -t tmpfs -o mode=1777 shm dev/shm
}

protect_kernel_settings() {
  for path in proc/{sys,sysrq-trigger,irq,bus,fs}; do
    if [[ -e $path ]]; then
      mount --bind "$path" "$path"
      mount -o remount,bind,ro,nosuid,nodev,noexec "$path"
    fi
  done
}

# The kernel has one boot id for all machines. Ansible's `reboot` waits for a new one, and `journalctl -b` selects by it.
mount_boot_id() {
  cat /proc/sys/kernel/random/uuid >"$local_folder/boot-id"
  mount --bind "$local_folder/boot-id" proc/sys/kernel/random/boot_id
  mount -o remount,bind,ro proc/sys/kernel/random/boot_id
}

# The host's swap is not the machine's, so `swapoff -a` finds none.
hide_swap() {
  local header
  [[ -e proc/swaps ]] || return 0

  read -r header <proc/swaps
  echo "$header" >"$local_folder/swaps"
  mount --bind "$local_folder/swaps" proc/swaps
}

# An overlay needs its two folders on one mount, so /usr comes before the disk is bound.
if [[ -n $usr_layers ]]; then
  mount_usr_of_image
  mount --rbind "$disk" "$disk"
  cd "$disk"
else
  # Here, a link on the disk would lead to the host. So copy only before the machine has ever run.
  is_first_boot=false
  if mkdir "$local_folder/empty" 2>/dev/null; then
    is_first_boot=true
    copy_etc
  fi

  if [[ -e $local_folder/usr-local-on-disk ]]; then hold_usr_local_of_disk; fi
  mount_usr_of_host
  mount --rbind "$disk" "$disk"
  cd "$disk"
  mount_usr_local
fi

# A directory that is bound to itself cannot be renamed or removed, like the mount point of a disk.
while [[ $1 != -- ]]; do
  mount --rbind ".$1" ".$1"
  shift
done
shift

while [[ $1 != -- ]]; do
  mount --rbind "$1" ".$2"
  make_read_only "$disk$2"
  shift 2
done
shift

mount_dev
mount -t tmpfs -o mode=755 run run
mkdir run/lock
mount -t proc -o nosuid,nodev,noexec proc proc

# For a privileged machine, ../confinement/hide-host.sh follows.
if [[ $is_privileged == false ]]; then
  protect_kernel_settings
  mount_boot_id
  hide_swap
fi

mount -t sysfs -o ro,nosuid,nodev,noexec sysfs sys
mount -t cgroup2 -o nosuid,nodev,noexec cgroup2 sys/fs/cgroup

exec "$@"
