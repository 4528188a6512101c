#!/bin/sh
# Builds User-Mode Linux. Debian's own build won't do: it has no cpuset controller, and no nftables for IPv4.
# Usage: build-kernel.sh PACKAGES OUTPUT
# PACKAGES holds Debian's unpacked linux-source, flex, bison, m4 and bc. The source is unpacked beside them.
set -eu

packages=$1
output=$2
options=$(sed 's/#.*//' "$(dirname "$0")/kernel.config")

export PATH="$packages/usr/bin:$PATH"
export M4="$packages/usr/bin/m4"
export BISON_PKGDATADIR="$packages/usr/share/bison"
export ARCH=um

mkdir "$packages/source"
cd "$packages/source"
tar --extract --strip-components=1 --file "$packages"/usr/src/linux-source-*.tar.xz

# The kubelet exits if /proc/cpuinfo has no clock speed.
if ! grep -q 'cpu MHz' arch/um/kernel/um_arch.c; then
  sed -i '/seq_printf(m, "model name/a seq_printf(m, "cpu MHz\\t\\t: 2000.000\\n");' arch/um/kernel/um_arch.c
fi

make --silent x86_64_defconfig
for option in $options; do scripts/config --enable "$option"; done

# With io_uring, Node crashed User-Mode Linux 6.12.
for option in IO_URING MODULES SOUND CC_OPTIMIZE_FOR_SIZE DEBUG_INFO_DWARF_TOOLCHAIN_DEFAULT; do
  scripts/config --disable "$option"
done
scripts/config --set-str LSM landlock,yama,apparmor,bpf

make --silent olddefconfig
make --silent --jobs "$(nproc)" linux
cp linux "$output"
