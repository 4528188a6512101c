# Stands in for the official image velero/velero, with its paths and its user, and without a shell. It lacks restic,
# which only restores the backups of older versions.
ARG BASE=debian:trixie-slim
FROM $BASE
COPY velero velero-helper velero-restore-helper /
RUN useradd --create-home --uid 1002 cnb && rm -r /usr/bin /usr/sbin
USER cnb:cnb
