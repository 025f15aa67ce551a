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

adopt() {
  local data=$1; shift
  check_options "$@"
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
}
