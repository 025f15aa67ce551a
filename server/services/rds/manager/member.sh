# shellcheck shell=sh disable=SC2015,SC2034,SC2086,SC2154,SC3043
# A member of a replicated PostgreSQL instance: it obeys the managers' order, and reports its state
# (docs/dev/rds-members.md). It follows postgres.sh and the other member_*.sh.
#
# The main loop waits only for events, and for a fence. All other slow work is a job.

channel=/run/cais/member work=/tmp/member
db=$live/db kept=$RDS_HOME/member

# The health check.
is_in_service() { grep -Eq 'state=(primary|standby)' $channel/report; }

# Times are in hundredths of a second since boot.
read_clock() { read -r now _ </proc/uptime; now=${now%.*}${now#*.}; }
note() { echo "member: $*" >&2; }

# store FILE TEXT: replace a file durably.
store() {
  printf '%s' "$2" >$1.tmp; chown $owner $1.tmp; sync $1.tmp
  mv $1.tmp $1; sync ${1%/*}
}

# ---- orders

# Set `value` to that of the key $1 in the line $2.
get() {
  local word
  value=
  for word in $2; do case $word in "$1"=*) value=${word#*=} ;; esac; done
}

accept_order() {
  order=$1
  get term "$order"; term=$value
  get voters "$order"; voters=$value
  get primary "$order"; primary=$value
  get authority "$order"; primary_authority=$value
}

# A machine that has restarted may have an older order than the one that the member has stored.
is_news() {
  get term "$1"
  [ "$value" ] && [ $value -ge $term ] || return 1
  [ $value = $term ] || return 0
  get primary "$1"
  [ $primary = none ] && [ $value != none ]
}

read_order() {
  local line='' old_term=$term old_primary=$primary
  [ ! -e $channel/order ] || read -r line <$channel/order || :
  is_news "$line" || return 0
  store $kept/order "$line"; accept_order "$line"; note "order $order"
  [ $term != $old_term ] || return 0
  get from "$order"
  [ "$value" != $old_primary ] || [ "$phase" != streaming ] || drain_receiver
  fence
}

is_elected() {
  [ $primary = $CAIS_MEMBER ] || return 1
  case $term,$voters, in 0,* | *,$CAIS_MEMBER:$id,*) ;; *) return 1 ;; esac
}

# After this, the member neither acknowledges nor appends anything until it has a role again.
fence() {
  stop_job
  case $phase in promoting | leading) stop_engine 500 ;; *) stop_receiver ;; esac
  phase='' acks='' lag='' problem='' seen_at=0
  discard $new; empty_trash &
  measure_log
}

# ---- the primary

lead() {
  [ -z "$phase" ] || return 0
  [ $term != 0 ] || [ -d $db ] || create_data "$@"
  if [ ! -d $db ] || [ -e $kept/repair ]; then problem=no-data; return; fi
  if [ $term = 0 ] || { read_control; [ $control_timeline = $term ]; }; then
    phase=leading; configure; start_engine "$@"; start_job serve_as_primary
  elif [ "$timeline" ] && [ $timeline -lt $term ]; then
    phase=promoting; configure; start_standby "$@"; start_job promote
  else
    # PostgreSQL would continue the old timeline. The next term repairs this.
    problem=${problem:-promotion-interrupted}
  fi
}

create_data() {
  [ $RDS_ORIGIN = new ] || fail 'the data of this DB instance is missing: restore a snapshot'
  (populate new "$@")
}

# A server whose disk hangs still responds. It is writing its log, but its position stays.
primary_seen() {
  [ $3 != t ] || [ $2 != "$lsn" ] || return 0
  [ $term = 0 ] || [ $((0x$1)) = $term ] || { problem=wrong-timeline; return; }
  phase=leading timeline=$((0x$1)) lsn=$2 acks=${4#=} lag=${5#=} seen_at=$now
  problem=${6-} has_run=yes crashes=0
}

# ---- a standby. Its phases: inspecting, then copying or rewinding, or joining and streaming.

follow() {
  case $phase in
  '') phase=inspecting; start_job inspect_primary ;;
  inspected) choose_way "$@" ;;
  esac
}

# A standby whose log has diverged would acknowledge positions that it has other records for. So it
# connects only after this check. Before the first term, a timeline does not identify its data.
choose_way() {
  read_primary
  if [ -z "$timeline" ] || [ "$must_copy" ] || [ $term$has_copied = 0 ] || ! can_catch_up; then
    repair copying copy_primary
  elif ! has_diverged; then
    join_primary "$@"
  elif [ ! -e $kept/repair ] && [ $control_timeline = $timeline ]; then
    repair rewinding rewind_data "$@"
  else
    repair copying copy_primary
  fi
}

repair() {
  phase=$1; shift
  note "$phase from member $primary"
  stop_engine 0; start_job "$@"
}

join_primary() {
  phase=joining streamed_at=$now
  write_histories $timeline $primary_timeline "$primary_history"
  start_receiver; start_standby "$@"; start_job watch_as_standby
}

# A repair ends when the log has all that the primary had after it, which includes every commit
# that this member may have acknowledged before.
standby_seen() {
  if [ $1 = streaming ] && { [ $3 = t ] || [ $phase = streaming ]; }; then
    [ ! -e $kept/repair ] || { rm $kept/repair; sync $kept; }
    phase=streaming timeline=$primary_timeline lsn=$2 seen_at=$now
    problem='' has_run=yes crashes=0 stalls=0
  fi
  [ $1 = none ] || streamed_at=$now
  # The primary responds but sends nothing, perhaps because it no longer has the next segment.
  [ $((now - streamed_at)) -gt 1000 ] || return 0
  stalls=$((stalls + 1))
  [ $stalls -lt 30 ] || doubt_rewind
  fence
}

doubt_rewind() { ! grep -qs rewinding $kept/repair || must_copy=yes; }

# ---- events

job_ended() {
  job=
  case $phase,$1 in
  inspecting,0) phase=inspected ;;
  copying,0) has_copied=yes must_copy='' crashes=0 stalls=0; fence
    [ "$timeline" ] || resume_at=$((now + 6000)) ;;
  copying,*) fence; problem=copy-failed ;;
  *) fence ;;
  esac
}

# An engine that has never worked in this task probably has a bad parameter.
check_engine() {
  [ "$engine" ] && ! runs $engine || return 0
  stop_engine 0; crashes=$((crashes + 1))
  [ "$has_run" ] || [ $crashes -lt 5 ] ||
    fail 'PostgreSQL does not start: see its messages above, and check the parameter group'
  [ $crashes -lt 3 ] || doubt_rewind
  fence
  [ $crashes = 1 ] || problem=crashing resume_at=$((now + 100))
}

# An event is an empty line, or has the number of the job that wrote it.
handle_event() {
  local number kind rest
  read -r number kind rest <&3 || return 0
  read_clock
  [ "$job" ] && [ "$number" = $job_number ] || return 0
  case $kind in
  primary) primary_seen $rest ;;
  standby) standby_seen $rest ;;
  ended) job_ended $rest ;;
  esac
}

# ---- reports

find_state() {
  local silence=$((now - seen_at))
  state=waiting reason=$problem
  case $phase in
  promoting) state=starting ;;
  leading)
    state=starting
    [ $seen_at = 0 ] ||
      if [ $silence -lt 1000 ]; then state=primary; else reason=unresponsive; fi ;;
  streaming) [ $silence -gt 200 ] || state=standby ;;
  *)
    [ $primary != none ] || state=fenced
    [ "$phase" != copying ] || reason=${problem:-copying}
    [ "$timeline" ] && [ -d $db ] || state=empty
    [ ! -e $kept/repair ] || read -r state <$kept/repair || : ;;
  esac
}

# The managers store each report, so one that differs only in its numbers waits for 10 s.
report() {
  local facts numbers
  find_state
  [ -z "$stopping" ] || state=starting reason=stopping
  facts="term=$term id=$id state=$state${timeline:+ timeline=$timeline}"
  [ $state != primary ] || facts="$facts acks=$acks"
  facts=$facts${reason:+ problem=$reason}
  [ "$facts" != "$reported" ] || [ $((now - reported_at)) -ge 1000 ] || return 0
  [ "$facts" = "$reported" ] || note "$facts"
  measure_disk
  numbers="${lsn:+lsn=$lsn }${lag:+lag=$lag }disk=$disk_percent"
  echo "$facts $numbers" >$channel/report.tmp; mv $channel/report.tmp $channel/report
  reported=$facts reported_at=$now
}

measure_disk() {
  local line
  line=$(df -Pk $RDS_HOME)
  set -- ${line##*Mounted on}
  disk_mb=$(($2 / 1024)) disk_percent=${5%\%}
}

# ---- the program

open_events() {
  rm -rf $work; mkdir $work; mkfifo -m 600 $work/events
  exec 3<>$work/events
  while sleep 0.5; do echo; done >&3 &
  cat <>$channel/wake >&3 &
}

# The incarnation and the last order last as long as the volume.
load_state() {
  mkdir -p $kept/trash; touch $kept/.cais-no-backup; chmod 711 $RDS_HOME; sync $RDS_HOME
  [ -e $kept/id ] || store $kept/id "$(od -An -N6 -tx1 /dev/urandom | tr -d ' ')"
  id=$(cat $kept/id) term=-1 primary=none voters='' primary_authority=''
  [ ! -e $kept/order ] || accept_order "$(cat $kept/order)"
  phase='' engine='' job='' job_number=0 problem='' stopping='' reported='' reported_at=0
  resume_at=0 crashes=0 stalls=0 has_run='' has_copied='' must_copy=''
}

member() {
  check_image; check_options "$@"
  open_events; load_state; install_certificate; measure_disk; read_clock
  export HOME=$work
  trap 'stopping=yes; echo >&3' TERM INT
  fence
  until [ "$stopping" ]; do
    read_order; check_engine
    if [ $primary = none ] || [ $now -lt $resume_at ]; then :
    elif is_elected; then lead "$@"
    elif [ $primary != $CAIS_MEMBER ]; then follow "$@"
    fi
    [ $term -lt 0 ] || report
    handle_event
  done
  [ $term -lt 0 ] || report
  stop_job; stop_engine 5000
}
