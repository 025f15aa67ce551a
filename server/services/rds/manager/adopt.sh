# shellcheck shell=sh disable=SC2015,SC2086,SC2154,SC3043
# Creates an instance's data from a task definition for the official image postgres (scripts.h).
# The definition's volumes are read-only, so an attempt that fails or is interrupted leaves no trace.

check_readable() {
  [ ! -d "$1" ] || ls "$1/." >/dev/null || fail "cannot read $1: let root read it, on NFS with no_root_squash"
}

# Data that PGDATA misses, or that cannot be read, must not lead to an empty database.
check_no_other_data() {
  local mount file
  check_readable "${PGDATA-}"
  while IFS= read -r mount; do
    check_readable "$mount"
    for file in "$mount"/PG_VERSION "$mount"/*/PG_VERSION "$mount"/*/*/PG_VERSION; do
      [ -z "$mount" ] || [ ! -e "$file" ] ||
        fail "there is a database in ${file%/*}, but PGDATA is ${PGDATA:-not set}: correct PGDATA"
    done
  done <<END
$RDS_MOUNTS
END
}

# The entry script listens on TCP only when it has finished. Its own last message explains a failure.
run_entry_script() {
  local data=$1; shift
  has docker-entrypoint.sh ||
    fail 'the image has no docker-entrypoint.sh: use the official image postgres, or one built on it'
  PGDATA=$data docker-entrypoint.sh postgres "$@" --listen_addresses=127.0.0.1 &
  until pg_isready -q -h 127.0.0.1 -U postgres; do runs $! || exit 1; sleep 0.1; done
  kill -INT $!; wait $!
}

# Standbys get no rows of unlogged tables. Each such table has a file NUMBER_init. Without
# background workers, no subscription advances, which the original would miss after a refusal.
check_unlogged() {
  local data=$1 query='psql -XAtq -v ON_ERROR_STOP=1 -h /tmp -p 5431 -U rdsadmin' name; shift
  [ "${POSTGRES_EMPTY_UNLOGGED_TABLES-}" != yes ] && ls $data/base/*/*_init >/dev/null 2>&1 || return 0
  echo 'local all rdsadmin trust' >/tmp/adoption.hba
  $as_owner postgres -D $data "$@" --hba_file=/tmp/adoption.hba -h '' -k /tmp -p 5431 --ssl=off \
    --max_worker_processes=0 &
  until pg_isready -q -h /tmp -p 5431 -U rdsadmin; do runs $! || exit 1; sleep 0.1; done
  $query -d template1 -c 'SELECT datname FROM pg_database WHERE datallowconn' >/tmp/databases
  while IFS= read -r name; do
    PGDATABASE=$name $query <<'END'
SELECT format('SELECT %L FROM ONLY %s LIMIT 1', current_database() || '.' || oid::regclass, oid::regclass)
  FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' \gexec
END
  done </tmp/databases >/tmp/unlogged
  kill -INT $!; wait $!
  [ ! -s /tmp/unlogged ] || fail "replication would empty the unlogged table $(head -n 1 /tmp/unlogged): \
use ALTER TABLE ... SET LOGGED, or set POSTGRES_EMPTY_UNLOGGED_TABLES=yes"
}

adopt() {
  local data=$1; shift
  if [ -s "${PGDATA-}/PG_VERSION" ]; then
    echo "copying the database from $PGDATA"
    cp -a "$PGDATA/." $data; chown -R $owner $data; chmod 700 $data
  else
    check_no_other_data; run_entry_script $data "$@"
  fi
  [ ! -L $data/pg_wal ] && [ -z "$(ls $data/pg_tblspc)" ] ||
    fail 'only the data directory is replicated: move tablespaces and the write-ahead log into it'
  check_version $data
  { echo "DO 'BEGIN IF to_regrole(''rdsadmin'') IS NULL THEN CREATE ROLE rdsadmin; END IF; END'"
    echo 'ALTER ROLE rdsadmin LOGIN SUPERUSER'
  } | run_sql $data "$@" --synchronous_commit=local
  check_unlogged $data "$@"
}
