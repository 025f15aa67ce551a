# shellcheck shell=sh disable=SC2015,SC2086,SC2154,SC3043
# What adopt.sh checks first, so that a conversion is refused before it starts members that would
# fail (member/setup.c). Its task has no channel, and so lacks their program.

# On Debian, the programs beside the server start faster than their wrappers in /usr/bin.
check_image() {
  local program
  ! has postgres || PATH=$(dirname "$(readlink -f "$(command -v postgres)")"):$PATH
  for program in postgres initdb psql pg_basebackup pg_controldata pg_ctl pg_rewind; do
    has $program || fail "the image has no $program, which a Multi-AZ instance needs: set\
 its image to the official image postgres, or to one that is built on it"
  done
  program=$(postgres --version); program=${program#*) }; major=${program%%[!0-9]*}
  [ $major -ge 13 ] || fail "the image has PostgreSQL $major: Multi-AZ needs version 13 or later"
  check_version $live/db
}

check_version() {
  [ ! -s $1/PG_VERSION ] || [ "$(cat $1/PG_VERSION)" = $major ] ||
    fail "the data is of PostgreSQL $(cat $1/PG_VERSION), not $major: use an image of that version"
}

runs() {
  local status
  { read -r _ _ status _ </proc/$1/stat; } 2>/dev/null && [ $status != Z ]
}
