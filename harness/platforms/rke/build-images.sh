#!/bin/bash
# Builds RKE's images from the machine's own programs, so that no registry is needed.
# Usage: build-images.sh ETCD_IMAGE HYPERKUBE_IMAGE TOOLS_IMAGE KUBERNETES_PROGRAM...
set -e

etcd_image=$1
hyperkube_image=$2
tools_image=$3
shift 3
stage=$(mktemp -d)

# add_programs FOLDER PROGRAM...
add_programs() {
  for program in "${@:2}"; do
    ln -s "$(command -v "$program")" "$stage/$1/usr/local/bin/$program"
  done
}

# add_script PATH LINE...
add_script() {
  printf '%s\n' '#!/bin/bash' "${@:2}" >"$stage/$1"
  chmod +x "$stage/$1"
}

# import_image FOLDER IMAGE [FLAG...]
import_image() {
  tar --create --dereference --directory "$stage/$1" . |
    docker import --change "ENV PATH=/usr/local/bin:/bin" "${@:3}" - "$2"
}

for folder in etcd hyperkube tools; do
  mkdir -p "$stage/$folder"/{bin,tmp,usr/local/bin}
  ln -s /bin/bash-static "$stage/$folder/bin/bash"
  ln -s /bin/busybox "$stage/$folder/bin/busybox"
  ln -s /bin/busybox "$stage/$folder/bin/sh"
done

add_programs etcd etcd etcdctl etcdutl
add_programs hyperkube "$@"
# Programs of conda-forge need the loader, and no library.
cp --dereference --parents /lib*/ld-linux*.so.* "$stage/hyperkube"

# These components only sleep (docs/reference/platforms.md).
for component in kubelet kube-proxy; do
  add_script "hyperkube/usr/local/bin/$component" 'trap "exit 0" TERM' '/bin/busybox sleep 2147483647 &' wait
done

mkdir -p "$stage/tools/opt/rke-tools"
add_script tools/opt/rke-tools/entrypoint.sh 'exec "$@"'

import_image etcd "$etcd_image"
import_image hyperkube "$hyperkube_image"
import_image tools "$tools_image" --change "VOLUME /opt/rke-tools"
rm -r "$stage"
