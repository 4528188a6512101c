#!/bin/bash
# kubeadm checks the kernel, its cgroups, swap and the CPUs. In a node of kind they are the host's, and no fault of a runbook.

ignored=('--ignore-preflight-errors=SystemVerification,Swap,NumCPU')

case "$1 $2 $3" in
  'init phase preflight' | 'join phase preflight') ;;
  'init phase '* | 'join phase '*) ignored=() ;;
  'init '* | 'join '*) ;;
  *) ignored=() ;;
esac

# kubeadm refuses single checks beside `all`, on its command line or in its file.
if [[ ${*,,} == *--ignore-preflight-errors[=\ ]all* ]]; then
  ignored=()
fi
for argument; do
  if [[ -f ${argument#--config=} ]] && grep --quiet ignorePreflightErrors -- "${argument#--config=}"; then
    ignored=()
  fi
done

exec /usr/bin/kubeadm "$@" "${ignored[@]}"
