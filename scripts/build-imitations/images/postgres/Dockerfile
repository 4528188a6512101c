# Stands in for the official image postgres:17.
ARG BASE=debian:trixie-slim
FROM $BASE
# Each drill copies the image into its nodes, and the compiler for queries would double its size.
RUN mkdir -p /etc/postgresql-common/createcluster.d /docker-entrypoint-initdb.d \
  && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf \
  && apt-get update \
  && apt-get install --yes --no-install-recommends postgresql-17 \
  && rm -rf /usr/lib/*/libLLVM* /usr/lib/*/libz3* /usr/lib/postgresql/17/lib/bitcode /usr/lib/postgresql/17/lib/llvmjit* \
    /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
ENV PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=/var/lib/postgresql/data LANG=C.UTF-8
COPY entrypoint.sh /
ENTRYPOINT ["bash", "/entrypoint.sh"]
STOPSIGNAL SIGINT
CMD ["postgres"]
