# shellcheck shell=sh disable=SC2015,SC2034,SC2086,SC2154,SC3043
# The jobs of a member (member.sh). A fence or a power cut may end each of them at any point.

# ---- connections. The settings undo what users may have chosen, and keep passwords out of logs.

# The managers say whether the primary has a certificate from this member's CA. It has none only
# while a reboot replaces the members' certificates one by one.
peer() {
  [ "$primary_authority" != $RDS_AUTHORITY_ID ] ||
    printf 'sslmode=verify-full sslrootcert=/tmp/ca.pem '
  echo "host=$RDS_SERVICE-$primary port=$RDS_PORT user=rdsadmin gssencmode=disable" \
    "connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1"
}

prepare_clients() {
  local setting
  export PGPASSWORD="$RDS_REPLICATION_PASSWORD" PGAPPNAME=rds-member PGOPTIONS=
  for setting in synchronous_commit=local default_transaction_read_only=off statement_timeout=0 \
    standard_conforming_strings=on search_path=pg_catalog \
    log_statement=none log_duration=off log_min_duration_statement=-1 log_min_duration_sample=-1 \
    log_transaction_sample_rate=0 log_min_error_statement=panic client_min_messages=error \
    pg_stat_statements.track=none tcp_keepalives_idle=5 tcp_keepalives_interval=2 \
    tcp_user_timeout=15000; do
    PGOPTIONS="$PGOPTIONS --$setting"
  done
  psql='psql -XqAtw -v ON_ERROR_STOP=1' self="host=/tmp port=$RDS_PORT user=rdsadmin"
  # Such a connection does not count against max_connections, which clients may have used up.
  session='dbname=rdsadmin replication=database'
}

current_timeline='left(pg_walfile_name(pg_current_wal_lsn()), 8)'

# watch_query COLUMNS REST: print psql's input for a query that repeats, at first quickly.
watch_query() {
  local count=0 query="SELECT concat_ws(' ', $job_number, $1) $2"
  while [ $((count += 1)) -le $quick_queries ]; do echo "$query; SELECT FROM pg_sleep(0.05);"; done
  printf '%s \\watch 0.5\n' "$query"
}

# The last line of postmaster.pid is the server's status.
await_status() {
  local count=0 line status=''
  until [ "$status" = $1 ]; do
    [ $count = 0 ] || if [ $count -lt 200 ]; then sleep 0.01; else sleep 0.2; fi
    count=$((count + 1))
    { while read -r line; do status=$line; done <$db/postmaster.pid; } 2>/dev/null || :
  done
}

# ---- the primary

# PostgreSQL takes the number after that of the last history file, which thus becomes the term.
promote() {
  await_status standby
  write_histories $timeline $((term - 1)) ''
  until $as_owner pg_ctl promote -sW -D $db 2>/dev/null; do sleep 0.1; done
  serve_as_primary
}

# The data may come from another instance, whose generations mean nothing here.
adoption_sql() {
  local version=
  [ ! -e $live/set-$RDS_PASSWORD_VERSION ] || version=$RDS_PASSWORD_VERSION
  cat <<END
SET password_encryption = 'scram-sha-256';
ALTER ROLE rdsadmin PASSWORD $(sql_string "$RDS_REPLICATION_PASSWORD");
SELECT 'CREATE DATABASE rdsadmin TEMPLATE template0'
  WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'rdsadmin') \\gexec
\\connect rdsadmin
REVOKE ALL ON DATABASE rdsadmin FROM PUBLIC;
DROP TABLE IF EXISTS public.master_password;
CREATE TABLE public.master_password AS SELECT 0::bigint AS generation, '$version'::text AS version;
END
}

# Each password is set once, and a task of an earlier generation does not bring back its own. If
# PostgreSQL refuses it, the member still serves, and reports psql's variable `problem`.
password_sql() {
  local due="SELECT FROM public.master_password WHERE generation <= $RDS_GENERATION
    AND '$RDS_PASSWORD_VERSION' NOT IN ('', version)"
  cat <<END
SELECT EXISTS ($due) AS is_due \\gset
\\if :is_due
\\set ON_ERROR_STOP off
BEGIN;
SET LOCAL lock_timeout = '2s';
UPDATE public.master_password SET generation = $RDS_GENERATION, version = '$RDS_PASSWORD_VERSION';
$([ -z "$RDS_PASSWORD_VERSION" ] || master_sql | sed 's/$/;/')
COMMIT;
\\set ON_ERROR_STOP on
\\endif
SELECT CASE WHEN EXISTS ($due) THEN 'password-refused' ELSE '' END AS problem \\gset
END
}

primary_sql() {
  password_sql
  watch_query "'primary', $current_timeline, pg_current_wal_flush_lsn(),
    EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event ~* '^wal(write|sync)\$'),
    concat('=', string_agg(member, ',' ORDER BY member) FILTER (WHERE acknowledges)),
    concat('=', string_agg(member || ':' || lag, ',' ORDER BY member)), :'problem'" "FROM (
    SELECT DISTINCT ON (1) substr(application_name, 2, 1) AS member,
      sync_priority > 0 AND state = 'streaming' AS acknowledges,
      greatest(0, pg_current_wal_flush_lsn() - flush_lsn) AS lag
    FROM pg_stat_replication WHERE application_name ~ '^m[0-2]_[0-9a-f]+_t$term\$'
      AND usename = 'rdsadmin' AND flush_lsn IS NOT NULL ORDER BY 1, backend_start DESC) standbys"
}

# The session is renewed, in order to notice a server that accepts no new ones.
serve_as_primary() {
  prepare_clients; await_status ready
  [ $term != 0 ] || adoption_sql | $psql "$self dbname=template1" >&2 || { sleep 1; false; }
  quick_queries=60
  while :; do
    primary_sql | timeout 30 $psql "$self $session" || sleep 0.3
    quick_queries=0
  done
}

# ---- a standby

# Wait until the primary is on this term's timeline, and write what read_primary needs.
inspect_primary() {
  local count=0
  prepare_clients
  until $psql "$(peer) $session" >$work/primary 2>$work/session <<END && [ -s $work/primary ]; do
SELECT concat_ws(' ', system_identifier, timeline,
    (SELECT min(right(name, 16)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}\$')),
  pg_read_file('pg_wal/' || timeline || '.history', 0, 10000000, true)
FROM pg_control_system(), $current_timeline timeline
WHERE $term = 0 OR timeline = '$(printf %08X $term)' \\g (fieldsep='\\n')
END
    count=$((count + 1))
    [ $((count % 100)) != 0 ] || note "waiting for member $primary: $(cat $work/session)"
    if [ $count -lt 60 ]; then sleep 0.05; else sleep 0.5; fi
  done
}

# Only the primary knows whether a standby streams. A hanging one thus shows as silence.
standby_sql() {
  standby_name $CAIS_MEMBER:$id
  printf '%s\n' 'SELECT pg_current_wal_flush_lsn() AS goal \gset'
  watch_query "'standby', coalesce(state, 'none'), coalesce(flush_lsn, '0/0'),
    coalesce(flush_lsn >= :'goal', false)" "FROM $current_timeline timeline
    LEFT JOIN pg_stat_replication ON application_name = '$name' AND flush_lsn IS NOT NULL
    WHERE timeline = '$(printf %08X $primary_timeline)' ORDER BY backend_start DESC LIMIT 1"
}

watch_as_standby() {
  prepare_clients
  quick_queries=40
  while :; do
    standby_sql | $psql "$(peer) $session" 2>$work/session || sleep 0.3
  done
}

# ---- repairs. The file `repair` keeps the member from voting, and incomplete data is never `live`.

discard() { [ ! -e $1 ] || mv $1 "$(mktemp -u $kept/trash/XXXXXX)"; }
empty_trash() { rm -rf $kept/trash/* 2>/dev/null || :; }

withdraw_data() {
  store $kept/repair $1; echo
  [ ! -e $live ] || mv $live $2
  sync $RDS_HOME
}

publish_data() { touch $new/.cais-no-backup; sync $new; mv $new $live; sync $RDS_HOME; }

discard_data() { withdraw_data copying "$(mktemp -u $kept/trash/XXXXXX)"; }

# If the disk has space for both, the old data can still vote until the copy is complete.
copy_primary() {
  prepare_clients; measure_disk
  [ -d $db ] && [ $disk_percent -lt 40 ] || discard_data
  empty_trash; mkdir $new; chown $owner $new
  $as_owner pg_basebackup -w -d "$(peer)" -D $new/db --checkpoint=fast --no-manifest >&2 ||
    { sleep 3; false; }
  discard_data; publish_data
}

# pg_rewind takes the primary's timeline from its last checkpoint, and needs a clean shutdown here.
# The data becomes consistent at a position that the second checkpoint makes the primary send.
rewind_data() {
  local source
  prepare_clients; source="$(peer) dbname=rdsadmin"
  $psql "$source" -c CHECKPOINT || { sleep 1; false; }
  withdraw_data rewinding $new
  rm -f $new/db/standby.signal $new/db/postmaster.pid
  $as_owner postgres --single -D $new/db "$@" --wal_keep_size=1TB --wal_log_hints=on \
    --archive_mode=off template1 </dev/null >/dev/null
  $as_owner pg_rewind -D $new/db --source-server="$source" >&2
  $psql "$source" -c CHECKPOINT
  publish_data
}
