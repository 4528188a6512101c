#!/bin/bash
# Answers one request of containerd to its default mirror, so that a pod with `imagePullPolicy: Always` starts in the
# closed network. It knows only the images that the node has, and forwards nothing. containerd then needs no layer.
# See https://github.com/opencontainers/distribution-spec/blob/main/spec.md#pulling-manifests.
set -eu

blobs=/var/lib/containerd/io.containerd.content.v1.content/blobs/sha256

# Usage: respond STATUS HEADER...
respond() {
  printf '%s\r\n' "HTTP/1.1 $1" "${@:2}" 'Connection: close' ''
}

respond_not_found() {
  respond '404 Not Found' 'Content-Length: 0'
  exit
}

read -r method target _
while read -r header && [[ $header != $'\r' ]]; do :; done

manifest_request='^/v2/([a-z0-9._/-]+)/manifests/([A-Za-z0-9._:-]+)\?ns=([A-Za-z0-9.:-]+)$'
[[ $method == HEAD && ${target//%3A/:} =~ $manifest_request ]] || respond_not_found

repository=${BASH_REMATCH[3]}/${BASH_REMATCH[1]}
reference=${BASH_REMATCH[2]}
if [[ $reference == sha256:* ]]; then
  image=$repository@$reference
else
  image=$repository:$reference
fi

read -r _ media_type digest _ < <(ctr --namespace=k8s.io images list "name==\"$image\"" | tail -n +2) || respond_not_found
manifest=$blobs/${digest#sha256:}

# Docker has verified the digest that the pod asks for. But its classic image store exports an image with another
# manifest, so containerd must find that manifest under the original digest.
if [[ $reference == sha256:* && $reference != "$digest" ]]; then
  ln --force "$manifest" "$blobs/${reference#sha256:}"
  digest=$reference
fi

respond '200 OK' "Content-Type: $media_type" "Content-Length: $(stat --format=%s "$manifest")" "Docker-Content-Digest: $digest"
