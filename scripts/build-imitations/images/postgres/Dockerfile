# Stands in for the official image postgres:17.
ARG BASE=debian:trixie-slim
FROM $BASE
# Manifests name the official image's IDs in `runAsUser` (docker-library/postgres, 17/trixie/Dockerfile).
RUN groupadd --system --gid=999 postgres \
  && useradd --system --gid=postgres --uid=999 --home-dir=/var/lib/postgresql --shell=/bin/bash postgres \
  && install --directory --owner=postgres --group=postgres --mode=1777 /var/lib/postgresql /var/lib/postgresql/data
# Each drill copies the image into its nodes, and the compiler for queries would double its size.
RUN mkdir -p /etc/postgresql-common/createcluster.d /docker-entrypoint-initdb.d \
  && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf \
  && apt-get update \
  && apt-get install --yes --no-install-recommends locales postgresql-17 \
  && localedef --inputfile=en_US --charmap=UTF-8 en_US.UTF-8 \
  && rm -rf /usr/lib/*/libLLVM* /usr/lib/*/libz3* /usr/lib/postgresql/17/lib/bitcode /usr/lib/postgresql/17/lib/llvmjit* \
    /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
ENV PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=/var/lib/postgresql/data LANG=en_US.utf8
# As with the official image, a claim that is mounted at /var/lib/postgresql does not get the data.
VOLUME /var/lib/postgresql/data
COPY entrypoint.sh /usr/local/bin/docker-entrypoint.sh
RUN chmod 755 /usr/local/bin/docker-entrypoint.sh
ENTRYPOINT ["docker-entrypoint.sh"]
STOPSIGNAL SIGINT
CMD ["postgres"]
