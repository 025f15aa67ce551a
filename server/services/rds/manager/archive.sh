# shellcheck shell=sh disable=SC2015,SC2034,SC2046,SC2086,SC2154
# Copies PostgreSQL's new WAL into the volume, for its worker to upload (docs/dev/rds.md). This
# comes with the worker's order, so it must work after the RDS_SCRIPT of every release.
# A position in the WAL is a number of bytes.
spool=$volume/archive wal=$live/db/pg_wal segment_bytes=16777216
export PGAPPNAME=rds_archive PGOPTIONS='-c search_path=pg_catalog -c synchronous_commit=on
  -c default_transaction_read_only=off -c statement_timeout=0 -c log_statement=none'

# Print the results of the statements, which are committed one by one. A replication connection
# does not count against max_connections, which clients may have used up.
ask() {
  printf '%s;\n' "$@" | timeout 25 psql $admin -XAtq -F ' ' -v ON_ERROR_STOP=1 \
    'dbname=postgres replication=database' ||
    fail 'PostgreSQL has failed or not answered, or no standby has confirmed a commit'
}

segment_of() { printf '%08X%08X%08X' $1 $(($2 >> 32)) $(($2 / segment_bytes % 256)); }
flushed="pg_current_wal_flush_lsn() - '0/0'"
timeline_sql="('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int"

# `ended` counts the transactions that have ended. An earlier round may still wait for a standby.
observe() {
  state=$(ask "select count(pg_terminate_backend(pid)) from pg_stat_activity
      where usename = user and application_name = '$PGAPPNAME' and pid <> pg_backend_pid()" \
    "select txid_snapshot_xmax(s) - (select count(*) from txid_snapshot_xip(s))
      from txid_current_snapshot() s" \
    "select ceil(extract(epoch from clock_timestamp()) * 1000)::bigint, $timeline_sql, $flushed,
      (select count(*) from pg_replication_slots
        where slot_name = 'rds_archive_$since' and wal_status <> 'lost'),
      (select source = 'default' from pg_settings where name = 'max_slot_wal_keep_size')")
  set -- $state
  ended=$2 now=$3 timeline=$4 end=$5 has_slot=$6 lacks_limit=$7
}

# The limit is an eighth of the free space. It would also apply to the slots of users.
limit_slots() {
  [ "$(ask 'select count(*) from pg_replication_slots where not temporary')" = 0 ] ||
    fail 'it has replication slots of its own: set the parameter max_slot_wal_keep_size'
  mib=$(($(stat -f -c '%a * %S' $wal) >> 23))
  ask "alter system set max_slot_wal_keep_size = $((mib < 8192 ? mib : 8192))" \
    'select pg_reload_conf()'
}

# The slot holds the WAL that is not archived. Its name ties it to one run of uploads.
create_slot() {
  ask "select pg_drop_replication_slot(slot_name) from pg_replication_slots
    where slot_name ~ '^rds_archive_[0-9]+\$'"
  [ $lacks_limit = f ] || limit_slots
  ask "select pg_create_physical_replication_slot('rds_archive_$since', true)"
}

release_archived() {
  lsn=$(printf "'%X/%X'" $((from >> 32)) $((from & 0xffffffff)))
  ask "select pg_replication_slot_advance(slot_name, $lsn) from pg_replication_slots
    where slot_name = 'rds_archive_$since' and restart_lsn < $lsn"
}

# Only a new primary lacks the slot. Otherwise the files are an older copy, or WAL was dropped.
continues() {
  [ $since != 0 ] && [ -e $wal/$(segment_of $from_timeline $from) ] &&
    { [ $has_slot = 1 ] || [ $timeline -gt $from_timeline ]; }
}

# A recovery ends only at a commit after its target, so each upload ends with one. It waits for a
# standby, so every later primary has `position`, and a deposed one uploads nothing.
commit_marker() {
  state=$(ask "select pg_logical_emit_message(true, 'rds_archive', '') - '0/0', pg_sleep(0.002)" \
    "select $flushed")
  set -- $state
  position=$1 end=$2
}

# Files that a power cut may have damaged are not uploaded again: /tmp is new for each task.
choose_batch() {
  if [ $batch != "$(cat /tmp/batch 2>/dev/null)" ] || [ ! -d $spool ] ||
    [ $(du -sm $spool | cut -f 1) -ge 128 ] || [ $now -ge $((batch + 7200000)) ]; then
    batch=$now
    rm -rf $spool; mkdir $spool; touch $spool/.cais-no-backup; echo $batch >/tmp/batch
  fi
}

# A piece of a segment is named SEGMENT.OFFSET.
copy_pieces() {
  first=$(segment_of $from_timeline $from) last=$(segment_of $timeline $((end - 1))) offset=
  for file in "$wal"/*; do
    name=${file##*/}
    case $name in
    *.history) cp $file $spool/$name.0; continue ;;
    "$first") offset=$((from % segment_bytes)) ;;
    *[!0-9A-F]*) continue ;;
    *) [ "$offset" ] || continue; offset=0 ;;
    esac
    length=$segment_bytes
    [ $name != $last ] || length=$(((end - 1) % segment_bytes + 1))
    dd if=$file of=$spool/$name.$offset bs=1M iflag=skip_bytes,count_bytes skip=$offset \
      count=$((length - offset)) status=none
    [ $name != $last ] || break
  done
  [ -e $wal/$first ] || fail 'PostgreSQL has removed WAL while it was being archived'
}

# The arguments are `first` or `again`, and the last upload's mark. An idle database is confirmed
# every five minutes.
archive() {
  round=$1 saved=${2:-0} since=${3:-0} batch=${4:-0}
  from_timeline=${5:-0} from=${6:-0} last_ended=${7:-0}
  observe
  continues || since=$now batch=0 has_slot=0 from_timeline=$timeline \
    from=$((end - end % segment_bytes))
  if [ $has_slot = 1 ]; then release_archived; else create_slot; round=first; fi >/dev/null
  [ $round = first ] || [ $ended != $last_ended ] || [ $((end - from)) -gt $segment_bytes ] ||
    [ $((now - saved)) -ge 290000 ] || [ $now -lt $saved ] || return 0
  commit_marker
  choose_batch
  copy_pieces
  echo $now $since $batch $timeline $position $((ended + 1))
}
