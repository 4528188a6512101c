#!/bin/sh
# Stands in for Kubernetes' pause program. It traps SIGTERM, which a plain sleep would ignore as PID 1.
trap 'exit 0' INT TERM
sleep infinity &
wait
