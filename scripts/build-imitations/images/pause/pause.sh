#!/lib/busybox sh
# shellcheck shell=sh disable=SC1008 # The image has no shell at the usual paths.
# Stands in for Kubernetes' pause program. It traps SIGTERM, which a plain sleep would ignore as PID 1.
trap 'exit 0' INT TERM
/lib/busybox sleep inf &
wait
