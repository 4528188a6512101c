# Stands in for Kubernetes' pause image. Like that, it has no libraries, no programs on its PATH, and does not run as root.
ARG BASE=debian:trixie-slim
FROM $BASE AS debian
RUN apt-get update && apt-get install --yes --no-install-recommends busybox-static
COPY pause.sh /pause
RUN chmod 755 /pause

FROM scratch
COPY --from=debian /usr/bin/busybox /lib/busybox
COPY --from=debian /pause /pause
USER 65535:65535
ENTRYPOINT ["/pause"]
