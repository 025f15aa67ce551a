#!/bin/sh
# A docker-entrypoint.sh for Debian's PostgreSQL that behaves as that of the official image does.
set -e
case $1 in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
shift

# from_file NAME DEFAULT: export the variable, or else the content of the file that NAME_FILE names.
from_file() {
    value=$(printenv "$1" || :) file=$(printenv "$1_FILE" || :)
    [ -z "$file" ] || value=$(cat "$file")
    export "$1=${value:-$2}"
    unset "$1_FILE"
}
from_file POSTGRES_PASSWORD ''
from_file POSTGRES_USER postgres
from_file POSTGRES_DB "$POSTGRES_USER"
from_file POSTGRES_INITDB_ARGS ''

if [ "$(id -u)" = 0 ]; then
    mkdir -p "$PGDATA"
    chown -R postgres "$PGDATA"
    chmod 700 "$PGDATA"
    exec chroot --userspec=postgres / "$0" postgres "$@"
fi
[ ! -s "$PGDATA/PG_VERSION" ] || exec postgres "$@"

if [ -z "$POSTGRES_PASSWORD" ] && [ "${POSTGRES_HOST_AUTH_METHOD-}" != trust ]; then
    echo 'Error: Database is uninitialized and superuser password is not specified.' >&2
    exit 1
fi
printf '%s\n' "${POSTGRES_PASSWORD:-none}" >/tmp/password
eval "initdb --username=\"\$POSTGRES_USER\" --pwfile=/tmp/password $POSTGRES_INITDB_ARGS"
echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
pg_ctl -w -o "$* -c listen_addresses=''" start
sql() { psql -X -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" "$@"; }
[ "$POSTGRES_DB" = postgres ] || sql -d postgres -c "CREATE DATABASE \"$POSTGRES_DB\""
for script in /docker-entrypoint-initdb.d/*; do
    # shellcheck disable=SC1090
    case $script in
    *.sh) . "$script" ;;
    *.sql) sql -d "$POSTGRES_DB" -f "$script" ;;
    esac
done
pg_ctl -w -m fast stop
exec postgres "$@"
