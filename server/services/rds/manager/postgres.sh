# shellcheck shell=sh disable=SC2015,SC2034,SC2086,SC2154
# PostgreSQL's part of the script (scripts.h). It follows common.sh.
owner=postgres stop_signal=INT
as_owner='chroot --userspec=postgres /'
! has gosu || as_owner='gosu postgres'
admin="-h /tmp -p $RDS_PORT -U rdsadmin"
answers() { pg_isready $admin -d postgres; }
dump() { pg_basebackup $admin --pgdata $1 --checkpoint fast; }
restore() { cp -a $backup "$1"; chown -R postgres "$1"; }

# After a crash, the lock file names a process of an earlier container.
run_sql() {
  rm -f $1/postmaster.pid
  $as_owner postgres --single -D "$@" --exit_on_error=on --log_min_messages=panic \
    --default_transaction_read_only=off template1 >/dev/null ||
    fail 'cannot set up the master user: check the parameter group'
}

master_sql() {
  echo "DO 'BEGIN IF to_regrole(''\"$RDS_USER\"'') IS NULL" \
    "THEN CREATE ROLE \"$RDS_USER\"; END IF; END'"
  printf 'ALTER ROLE "%s" LOGIN SUPERUSER CREATEDB CREATEROLE PASSWORD %s\n' $RDS_USER \
    "$(sql_string "$RDS_PASSWORD")"
}

set_password() { master_sql | run_sql "$@" --standard_conforming_strings=on; }

initialize() {
  $as_owner initdb "$1" -U rdsadmin -A trust -E UTF8 --locale="${LANG:-C.UTF-8}" -k -N
  { master_sql
    [ "${RDS_DATABASE:-postgres}" = postgres ] ||
      echo "CREATE DATABASE \"$RDS_DATABASE\" OWNER \"$RDS_USER\""
  } | run_sql "$@" --standard_conforming_strings=on
}

# The method md5 uses SCRAM for passwords that are stored for it.
# A tablespace would be outside the volume. CREATE TABLESPACE fails if it cannot link to it.
run_engine() {
  [ "$(ls $1/pg_tblspc)" ] || chmod 500 $1/pg_tblspc
  host=host
  case " $* " in *' --rds.force_ssl=1 '*) host=hostssl ;; esac
  printf '%s\n' 'local all,replication rdsadmin trust' "$host all all all md5" >/tmp/hba
  set -- "$@" --ssl=on --ssl_cert_file=/tmp/tls.crt --ssl_key_file=/tmp/tls.key
  rm -f $1/postmaster.pid
  exec $as_owner postgres -D "$@" --hba_file=/tmp/hba -k /tmp -p $RDS_PORT -h $RDS_LISTEN
}
