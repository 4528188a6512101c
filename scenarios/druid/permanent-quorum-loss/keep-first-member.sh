#!/bin/sh
# Edits one field of etcd-main's configuration so that it names only the first member.
kubectl get configmap etcd-main-config --output=json |
  jq --arg field "$1" '.data["etcd.conf.yaml"] |=
    if $field == "initial-cluster" then sub(",etcd-main-1=.*"; "")
    else sub("(?<kept>\n\($field):\n.*\n.*\n)(  .*\n)+"; .kept) end' |
  kubectl replace --filename=-
