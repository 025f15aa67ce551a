# shellcheck shell=sh disable=SC2015,SC2016,SC2034,SC2086,SC2154,SC3043
# The processes of a member (member.sh): PostgreSQL with its settings, and jobs.

reserved='synchronous_(standby_names|commit)|primary_(conninfo|slot_name)|recovery_target[a-z_]*'
reserved="$reserved|recovery_min_apply_delay|hot_standby|cluster_name|restart_after_crash"
reserved="$reserved|wal_log_hints|wal_retrieve_retry_interval|fsync|full_page_writes"

# On Debian, the programs beside the server start faster than their wrappers in /usr/bin.
check_image() {
  local program setting=rds-image-postgres
  [ -z "${RDS_HAS_DEFINITION-}" ] || setting='its image'
  ! has postgres || PATH=$(dirname "$(readlink -f "$(command -v postgres)")"):$PATH
  for program in postgres initdb psql pg_basebackup pg_controldata pg_ctl pg_rewind pg_waldump \
    grep sed od timeout; do
    has $program || fail "the image has no $program, which a Multi-AZ instance needs: set\
 $setting to the official image postgres, or to one that is built on it"
  done
  program=$(postgres --version); program=${program#*) }; major=${program%%[!0-9]*}
  [ $major -ge 13 ] || fail "the image has PostgreSQL $major: Multi-AZ needs version 13 or later"
  check_version $live/db
}

check_version() {
  [ ! -s $1/PG_VERSION ] || [ "$(cat $1/PG_VERSION)" = $major ] ||
    fail "the data is of PostgreSQL $(cat $1/PG_VERSION), not $major: use an image of that version"
}

check_options() {
  local option
  option=$(printf '%s\n' "$@" | sed 's/^--//; s/=.*//; y/-/_/' | grep -Eix "$reserved") || return 0
  fail "a Multi-AZ instance sets $option itself: reset it in the parameter group"
}

# ---- settings

client_access() {
  echo "$1 all,replication rdsadmin all md5"
  [ "${RDS_CLIENTS:-on}" = on ] || return 0
  [ "${RDS_HAS_DEFINITION-}" ] || { echo "$1 all all all md5"; return; }
  [ $1 = host ] || echo 'hostnossl all all all reject'
  cat $db/pg_hba.conf
}

# A standby's name is valid for one term, so that no other term's primary counts it.
standby_name() { name=m${1%:*}_${1#*:}_t$term; }

# An empty list would turn the synchronous commit off, so it starts with a name that no one has.
voter_names() {
  local voter IFS=,
  printf nobody
  for voter in $voters; do
    standby_name $voter
    [ ${voter%:*} = $CAIS_MEMBER ] || printf ', %s' $name
  done
}

# configure [CONNECTION]: write the settings, which the parameter group's options override.
# Without hot_standby, a standby accepts no client, and needs no setting to match the primary's.
configure() {
  local retry=5s
  [ -z "${1-}" ] || retry=200ms
  cat >$work/settings.tmp <<END
include '$db/postgresql.conf'
synchronous_standby_names = 'ANY 1 ($(voter_names))'
synchronous_commit = on
fsync = on
full_page_writes = on
wal_log_hints = on
hot_standby = off
restart_after_crash = off
recovery_target_timeline = latest
primary_conninfo = '${1-}'
wal_retrieve_retry_interval = $retry
wal_receiver_timeout = 5s
max_wal_senders = 20
wal_keep_size = ${keep_mb:=$((disk_mb < 20480 ? disk_mb / 20 : 1024))}MB
max_slot_wal_keep_size = $((disk_mb / 10))MB
END
  [ $major -lt 17 ] || echo 'allow_alter_system = off' >>$work/settings.tmp
  mv $work/settings.tmp $work/settings
  [ -z "$engine" ] || kill -HUP $engine 2>/dev/null || :
}

# ALTER SYSTEM would override the settings above, and on one member only. It fails if a directory
# has the name of its temporary file.
forbid_alter_system() {
  local file=$db/postgresql.auto.conf
  ! grep -Eiqs "^($reserved) *=" $file || { sed -Ei "/^($reserved) *=/Id" $file; sync $file; }
  [ -d $file.tmp ] || { rm -f $file.tmp; mkdir $file.tmp; chown $owner $file.tmp; }
}

# ---- processes

runs() {
  local status
  { read -r _ _ status _ </proc/$1/stat; } 2>/dev/null && [ $status != Z ]
}

# Set `pids` to the processes whose file $1 in /proc matches $2. Fail if there are none.
find_processes() {
  pids=$(grep -Els "$2" /proc/[0-9]*/$1 | tr -cs 0-9 ' ')
  [ "${pids# }" ]
}

# signal_until_gone SIGNAL TITLE TIME: fail if processes of PostgreSQL with this title remain.
# The brackets keep grep from finding itself.
signal_until_gone() {
  local deadline
  read_clock; deadline=$((now + $3))
  while find_processes cmdline "[m]ember-$id$2"; do
    [ $now -lt $deadline ] || return 1
    kill -$1 $pids 2>/dev/null || :
    sleep 0.01; read_clock
  done
}

start_engine() {
  forbid_alter_system; rm -f $db/postmaster.pid
  (
    unset RDS_PASSWORD RDS_REPLICATION_PASSWORD
    trap '' HUP
    run_engine $db "$@" --config_file=$work/settings --cluster_name=member-$id
  ) 3>&- &
  engine=$!
}

start_standby() {
  [ -z "$engine" ] || return 0
  rm -rf $db/pg_replslot/rds_archive_*
  [ -e $db/standby.signal ] || store $db/standby.signal ''
  start_engine "$@"
}

# signal_engine SIGNAL TIME. The signal is repeated, because a server ignores it while it starts.
signal_engine() {
  local deadline
  read_clock; deadline=$((now + $2))
  while [ "$engine" ] && runs $engine && [ $now -lt $deadline ]; do
    kill -$1 $engine 2>/dev/null || :
    sleep 0.01; read_clock
  done
}

# stop_engine TIME: allow a fast shutdown this long. No process of PostgreSQL remains.
stop_engine() {
  signal_engine INT $1; signal_engine QUIT 50; signal_engine KILL 100
  until signal_until_gone KILL '' 1000; do note 'PostgreSQL cannot be killed: check the disk'; done
  engine=
}

# ---- the WAL receiver. It can connect only while its term's password file exists.

start_receiver() {
  local file=$work/password-$term
  standby_name $CAIS_MEMBER:$id
  printf '%s\n' "$RDS_REPLICATION_PASSWORD" | (umask 077; sed 's/[\\:]/\\&/g; s/^/*:*:*:*:/' >$file)
  chown $owner $file
  configure "$(peer) application_name=$name passfile=$file options=--wal_sender_timeout=5s"
}

# In a switchover, the old primary's last records arrive before it closes the connection.
drain_receiver() {
  rm -f $work/password-*
  signal_until_gone 0 ': walreceiver' 500 || :
}

stop_receiver() {
  rm -f $work/password-*
  [ "$engine" ] || return 0
  configure
  signal_until_gone TERM ': walreceiver' 50 || stop_engine 0
}

# ---- jobs. One runs at a time, in the background. Its lines of output are events.

start_job() {
  job_number=$((job_number + 1))
  { set +e; (set -e; "$@"); echo "$job_number ended $?"; } >&3 &
  job=$!
}

kill_tree() {
  local child
  kill -STOP $1 2>/dev/null || return 0
  ! find_processes status "^PPid:.$1\$" || for child in $pids; do kill_tree $child; done
  kill -KILL $1 2>/dev/null || :
}

stop_job() {
  [ "$job" ] || return 0
  kill_tree $job
  while runs $job; do sleep 0.01; done
  job=
}
