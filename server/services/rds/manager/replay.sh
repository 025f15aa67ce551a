# shellcheck shell=sh disable=SC2015,SC2034,SC2086,SC2154
# Replays the pieces of WAL that archive.sh has written, up to a time. It follows postgres.sh.

# PostgreSQL fails if the WAL ends or is damaged before the first commit after that time.
replay() {
  timeline=1
  for piece in "$archived"/*/archive/*.*; do
    name=${piece##*/} file=$1/pg_wal/${name%.*}
    dd if=$piece of=$file bs=1M oflag=seek_bytes seek=${name##*.} conv=notrunc status=none
    case $name in *.history.*) continue ;; esac
    truncate -s 16M $file
    number=$((0x${name%????????????????.*}))
    timeline=$((number > timeline ? number : timeline))
  done
  touch $1/recovery.signal; chown -R postgres $1/pg_wal $1/recovery.signal
  $as_owner postgres --single -D "$@" --restore_command=false --recovery_target_action=promote \
    --recovery_target_time="$(sed 's/T/ /; s/Z/+00/' $archived/time)" --hot_standby=off \
    --recovery_target_timeline=$timeline --log_min_messages=log template1 </dev/null >/dev/null ||
    fail 'the archived log cannot be replayed to that time: see above, and restore to an earlier one'
}
