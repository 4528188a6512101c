#!/bin/bash
# Packs programs in /image into an image of one layer, and imports it into the node's containerd.
# Usage: import-image.sh PROGRAM...
set -e

cd /image
tar --create --mode=755 --file=layer.tar "$@"
sed -i "s/DIGEST/$(sha256sum layer.tar | cut -c-64)/" config.json
tar --create layer.tar manifest.json config.json | ctr --namespace=k8s.io images import -
