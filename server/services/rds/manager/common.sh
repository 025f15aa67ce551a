# shellcheck shell=sh disable=SC2015,SC2034,SC2086,SC2154
# What the scripts of all engines share (scripts.h).
# Paths and names need no quotes, because validation limits their alphabets.
set -eu
volume=/rds/volume backup=/rds/volume/backup archived=/rds/volume/archived
live=$RDS_HOME/live new=$RDS_HOME/new
fail() { echo "error: $1" >&2; exit 1; }
has() { command -v "$1" >/dev/null; }
idle() { trap 'exit 0' TERM INT; while :; do sleep 3600 & wait $!; done; }
drop_backup() { rm -rf $backup $backup.partial $archived; }
[ -d $volume ] || fail 'a DB instance needs a worker that runs containers'
trap 'exit 1' TERM INT

sql_string() {
  rest=$1\'
  while [ "$rest" ]; do printf "'%s'" "${rest%%\'*}"; rest=${rest#*\'}; done
}

# A file server grants the lock only when it has given up on the previous holder.
lock() { exec 9>$RDS_HOME/lock; ! has flock || flock 9; }

# Each password is set once, so that one that was changed with SQL stays.
update_password() {
  dir=$1; shift
  [ "$RDS_PASSWORD_VERSION" ] && [ ! -e $dir/set-$RDS_PASSWORD_VERSION ] || return 0
  set_password $dir/db "$@"
  rm -f $dir/set-*; touch $dir/set-$RDS_PASSWORD_VERSION
}

# The data directory gets its name only when it is complete. A restore restarts the task.
populate() {
  origin=$1 source=${RDS_SOURCE:-$volume}; shift
  [ $origin != volume ] || [ -d $source/live/db ] || fail 'the volume has no data to copy'
  [ $origin != definition ] || check_image
  rm -rf $new $live; mkdir $new; chown $owner $new; trap 'rm -rf $new' EXIT
  case $origin in
  new) initialize $new/db "$@"; touch $new/set-$RDS_PASSWORD_VERSION ;;
  snapshot) [ -d $backup ] || idle; restore $new/db "$@" ;;
  volume) cp -a $source/live/. $new ;;
  definition) adopt $new/db "$@" ;;
  esac
  [ ! -d $archived ] || replay $new/db "$@"
  touch $new/.cais-no-backup; sync -f $new; mv $new $live; sync $RDS_HOME; drop_backup
}

# A conversion that was undone may have left an older copy. One that has been served is newer than
# the volume: this task may be a lost worker's, which has waited for the lock.
create() {
  mkdir -p $RDS_HOME; chmod 711 $RDS_HOME; lock
  [ -d $live/db ] && { [ $RDS_ORIGIN != volume ] || [ -e $live/served ]; } ||
    populate $RDS_ORIGIN "$@"
  touch /tmp/done; idle
}

install_certificate() {
  (umask 077; printf %s "$RDS_KEY" >/tmp/tls.key); chown $owner /tmp/tls.key; unset RDS_KEY
  printf %s "$RDS_CERTIFICATE" >/tmp/tls.crt; printf %s "$RDS_AUTHORITY" >/tmp/ca.pem
}

# After `cais volumes restore`, the volume has only the backup.
serve() {
  lock
  [ -d $live/db ] || [ ! -d $RDS_HOME/backup ] || populate snapshot "$@"
  [ -d $live/db ] || fail 'the data of this DB instance is missing: restore a snapshot'
  [ $RDS_HOME = $volume ] || { touch $live/served; sync $live; rm -rf $volume/live; }
  update_password $live "$@"; unset RDS_PASSWORD
  install_certificate
  run_engine $live/db "$@" &
  trap 'kill -$stop_signal $!; wait $!; exit' TERM INT
  wait $!
}

back_up() { drop_backup; dump $backup.partial; mv $backup.partial $backup; }
erase() { rm -rf $RDS_HOME; touch /tmp/done; idle; }
