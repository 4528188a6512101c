# Stands in for the CNCF's registry server.
ARG BASE=debian:trixie-slim
FROM $BASE
RUN apt-get update && apt-get install --yes --no-install-recommends docker-registry
ENTRYPOINT ["docker-registry", "serve", "/etc/docker/registry/config.yml"]
