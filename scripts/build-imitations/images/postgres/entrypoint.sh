#!/bin/bash
# Starts PostgreSQL, and first makes a database if the folder has none. Of the official image's settings, it takes
# POSTGRES_USER, POSTGRES_PASSWORD, POSTGRES_DB, POSTGRES_HOST_AUTH_METHOD, and *.sql in /docker-entrypoint-initdb.d.
set -euo pipefail
shopt -s nullglob

case $1 in
postgres) ;;
-*) set -- postgres "$@" ;;
*) exec "$@" ;;
esac

mkdir -p "$PGDATA"

if [ "$(id -u)" = 0 ]; then
  chown -R postgres "$PGDATA"
  exec setpriv --reuid=postgres --regid=postgres --init-groups bash "$0" "$@"
fi

# As the official image does. PostgreSQL refuses a data folder that is open to all, as a new volume is.
chmod 00700 "$PGDATA" || true

create_database() {
  local user=${POSTGRES_USER:-postgres}
  local database=${POSTGRES_DB:-$user}

  if [[ -z ${POSTGRES_PASSWORD:-} && ${POSTGRES_HOST_AUTH_METHOD:-} != trust ]]; then
    echo "A new database needs POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust." >&2
    exit 1
  fi

  initdb --username="$user" --auth=trust --pwfile=<(echo "${POSTGRES_PASSWORD:-}")
  echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"

  # No client may connect before the tables are there.
  pg_ctl start --wait --options="-c listen_addresses=''"
  [ "$database" = postgres ] || createdb --username="$user" "$database"
  for file in /docker-entrypoint-initdb.d/*.sql; do
    psql --username="$user" --set=ON_ERROR_STOP=1 --file="$file" "$database"
  done
  pg_ctl stop --wait
}

[ -s "$PGDATA/PG_VERSION" ] || create_database
exec "$@"
