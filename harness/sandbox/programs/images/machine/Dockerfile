# Turns a site's `baseImage` into the disk of a blank server. ../../base-image.ts builds it.
ARG BASE=debian:trixie-slim
FROM $BASE
USER root
COPY add-programs.sh make-server.sh /.drillbook-image/
RUN sh /.drillbook-image/add-programs.sh
# A repository drops a package's old version, so apt's lists must be recent. Each new day builds this layer again.
ARG DAY
RUN sh /.drillbook-image/make-server.sh
