# Stands in for the official image redis:8.
ARG BASE=debian:trixie-slim
FROM $BASE
RUN apt-get update \
  && apt-get install --yes --no-install-recommends redis-server \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
# The official entrypoint starts the server as the user 999.
RUN install --directory --owner=999 --group=999 /data
WORKDIR /data
CMD ["setpriv", "--reuid=999", "--regid=999", "--clear-groups", "redis-server", "--protected-mode", "no"]
