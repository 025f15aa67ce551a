# shellcheck shell=sh disable=SC2010,SC2015,SC2034,SC2086,SC2154,SC3043
# A member's write-ahead log (member.sh). It is read from the files, so a member can vote although
# its PostgreSQL has crashed, hangs, or is still replaying.

# Set `position` to the number that the LSN $1 stands for.
parse_lsn() { position=$(((0x${1%/*} << 32) + 0x${1#*/})); }

# Set `position` to where the segment with the name $1 starts.
parse_segment() {
  set -- ${1#"${1%????????????????}"}
  position=$(((0x${1%????????} << 32) + 0x${1#????????} * segment_bytes))
}

history_file() { printf '%s/pg_wal/%08X.history' $db $1; }

read_control() {
  local text label value
  text=$(LC_ALL=C pg_controldata $db) || text=
  system='' control_timeline=0 checkpoint=0/0 redo=0/0 segment_bytes=0
  case $text in *WARNING*) return ;; esac
  while IFS=: read -r label value; do
    value=${value##* }
    case $label in
    'Database system identifier') system=$value ;;
    'Latest checkpoint location') checkpoint=$value ;;
    *'REDO location') redo=$value ;;
    *"'s TimeLineID" | *"'s timeline")
      [ $value -le $control_timeline ] || control_timeline=$value ;;
    'Bytes per WAL segment') segment_bytes=$value ;;
    esac
  done <<END
$text
END
}

# ---- the end of the log

# Print the segments' names, from the newest. Those that are only allocated for later use are
# omitted: they start after the highest position in any segment's header.
list_segments() (
  cd $db/pg_wal || exit
  names=$(ls | grep -Ex '[0-9A-F]{24}' | sort -r)
  highest=$(head -qc 16 $names 2>/dev/null | od -An -v -tx8 | sed 's/.* //' | sort | tail -n 1)
  for name in $names; do
    parse_segment $name
    [ $position -gt $((0x$highest)) ] || echo $name
  done
)

# last_record FIRST LAST: print the LSN of the last complete record in these segments, if they have
# one. Fail if pg_waldump has stopped for another reason than the end of the valid records.
last_record() {
  { LC_ALL=C pg_waldump -p $db/pg_wal $1 $2 || [ $? = 1 ] || echo killed >&2; } 2>$work/errors |
    grep ^rmgr: | tail -n 1 | sed 's/, prev .*//; s/.* //'
  ! grep -Ev 'error in WAL record|not find a valid record|segment size|first record is after|^$' \
    $work/errors >&2
}

# A timeline's first segment starts with a copy of its parent's records.
is_on_timeline() {
  local start
  [ $1 -gt $control_timeline ] || return 0
  start=$(grep -s . "$(history_file $1)" | tail -n 1 | cut -f 2)
  [ "$start" ] && parse_lsn $start && start=$position && parse_lsn $2 && [ $position -ge $start ]
}

# PostgreSQL syncs a segment before it writes the next, so only the newest can have a hole.
find_last_record() {
  local segment prefix newest=''
  for segment in $(list_segments); do
    prefix=${segment%????????????????}
    case $newest in "$prefix"*) ;; *) newest=$segment ;; esac
    lsn=$(last_record $segment $newest) || return
    [ "$lsn" ] && is_on_timeline $((0x$prefix)) $lsn || continue
    timeline=$((0x$prefix))
    sync $db/pg_wal/$segment $db/pg_wal/$newest $db/pg_wal
    return
  done
  return 1
}

reaches_checkpoint() {
  local last
  parse_lsn $lsn; last=$position; parse_lsn $checkpoint
  [ $timeline -ge $control_timeline ] && [ $last -ge $position ]
}

# PostgreSQL would follow a later timeline that has no record here, and miss the end of this one.
drop_later_timelines() {
  local name names=''
  for name in $(ls $db/pg_wal | grep -E '^[0-9A-F]{8}' | sort -r); do
    [ $((0x${name%"${name#????????}"})) -gt $timeline ] || break
    names="$names $name"
  done
  [ "$names" ] || return 0
  stop_engine 0
  (cd $db/pg_wal && rm -f $names && sync .)
}

# Set `timeline` and `lsn` to those of the last durable record, or to nothing. No process may be
# writing the log.
measure_log() {
  timeline='' lsn=''
  [ -d $db ] || return 0
  read_control
  if [ "$system" ] && find_last_record && { [ -e $kept/repair ] || reaches_checkpoint; }; then
    drop_later_timelines
  else
    timeline='' lsn='' problem=unreadable-log
  fi
}

# ---- timelines

# write_histories FROM TO HISTORY: write the history files after FROM, given that of TO. PostgreSQL
# finds a timeline by counting files upwards, so one that is no ancestor gets an empty file, and
# the lowest is written last.
write_histories() {
  local number=$2 text=$3
  while [ $number -gt $1 ]; do
    store "$(history_file $number)" "${text:+$text
}"
    number=$((number - 1))
    text=$(printf '%s\n' "$3" | sed -n "/^${number}[[:space:]]/{x;p;q;}; H")
  done
}

read_primary() {
  read -r primary_system primary_timeline primary_oldest <$work/primary
  primary_timeline=$((0x$primary_timeline))
  primary_history=$(sed 1d $work/primary)
}

# Set `position` to where the primary's log leaves this member's timeline. Fail if it has no part
# of that timeline.
find_fork() {
  set -- "$(printf '%s\n' "$primary_history" | grep "^${timeline}[[:space:]]" | cut -f 2)"
  [ "$1" ] && parse_lsn $1
}

has_diverged() {
  local last
  [ $timeline != $primary_timeline ] || return 1
  parse_lsn $lsn; last=$position
  ! find_fork || [ $last -ge $position ]
}

# A member that is rewound replays the primary's log from a checkpoint before the fork.
can_catch_up() {
  local oldest
  [ $system = $primary_system ] || return 1
  parse_segment $primary_oldest; oldest=$position
  if has_diverged; then parse_lsn $redo; else parse_lsn $lsn; fi
  [ $position -ge $oldest ]
}
