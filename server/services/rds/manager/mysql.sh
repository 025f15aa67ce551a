# shellcheck shell=sh disable=SC2034,SC2086,SC2154
# The part of the script for MySQL and MariaDB (scripts.h). It follows common.sh.
owner=mysql stop_signal=TERM
server=mysqld client=mysql tool=mysql login='--no-defaults --user=root'

# From 11.4 on, MariaDB's clients would use TLS on a socket too, and verify it.
! has mariadbd || server=mariadbd client=mariadb tool=mariadb- login="$login --skip-ssl"
admin="$login --socket=/tmp/mysql.sock"
answers() { ${tool}admin $admin ping; }

# MySQL's clone plugin would leave the tables of other storage engines empty.
can_copy_files() {
  [ $server = mysqld ] || { has mariadb-backup; return; }
  [ "$($client $admin -Ne "SELECT COUNT(*) AND NOT EXISTS (SELECT 1 FROM information_schema.tables
    WHERE engine NOT IN ('InnoDB', 'MEMORY', 'PERFORMANCE_SCHEMA')
      AND (table_schema, table_name) NOT IN (('mysql', 'general_log'), ('mysql', 'slow_log')))
    FROM information_schema.plugins WHERE plugin_name = 'clone' AND plugin_status = 'ACTIVE'")" = 1 ]
}

# The errors of mariadb-backup come after a line for each file.
run_backup() {
  mariadb-backup "$@" 2>/tmp/backup.log || fail "$(tail -n 5 /tmp/backup.log)"
}

copy_files() {
  chown mysql $1
  [ $server = mariadbd ] || { $client $admin -e "CLONE LOCAL DATA DIRECTORY '$1/db'"; return; }
  run_backup $admin --backup --target-dir=$1/db
  run_backup --no-defaults --prepare --target-dir=$1/db
}

# A snapshot has either the data directory db, or all.sql. Without --flush-privileges, loading the
# latter fails at a view whose definer is not loaded yet.
dump() {
  mkdir $1
  if can_copy_files; then copy_files $1; return; fi
  ${tool}dump $admin --all-databases --single-transaction --routines --events --hex-blob \
    --flush-privileges --max-allowed-packet=1G >$1/all.sql
}

# Some of RDS's parameters are not server options. The time zone tables are empty.
exec_server() {
  data=$1; shift
  echo 'SET sql_mode = NO_BACKSLASH_ESCAPES;' >/tmp/init.sql
  for option; do
    shift; name=${option%%=*} value=${option#*=}
    case $option in
    --c*_set_client=* | --c*_results=* | --c*_connection=* | --c*_database=*)
      printf 'SET GLOBAL %s = %s;\n' ${name#--} "$(sql_string "$value")" \
        >>/tmp/init.sql ;;
    --time_zone=UTC) set -- "$@" --default-time-zone=+00:00 ;;
    --time_zone=*)
      if [ -f "/usr/share/zoneinfo/$value" ]; then export TZ="$value"
      else set -- "$@" "--default-time-zone=$value"; fi ;;
    *) set -- "$@" "$option" ;;
    esac
  done
  exec $server --no-defaults --user=mysql --datadir="$data" --pid-file=/tmp/mysql.pid \
    --skip-name-resolve --skip-log-bin --secure-file-priv=/tmp --tmpdir=${data%/db} "$@"
}

# This server has another socket, so that the health check does not find it.
run_sql() {
  exec_server "$@" --skip-networking --socket=/tmp/setup.sock --max-allowed-packet=1G \
    --general-log=0 --slow-query-log=0 --event-scheduler=OFF &
  setup="$login --socket=/tmp/setup.sock"
  until ${tool}admin $setup ping >/dev/null 2>&1; do kill -0 $!; sleep 0.2; done
  $client $setup --binary-mode --max-allowed-packet=1G
  kill $!; wait $!
}

install_tables() {
  [ $server = mariadbd ] || { (exec_server "$@" --initialize-insecure); return; }
  mariadb-install-db --no-defaults --user=mysql --datadir="$1" --skip-test-db \
    --skip-name-resolve --cross-bootstrap >/dev/null
}

master_sql() {
  echo "SET sql_mode = NO_BACKSLASH_ESCAPES;"
  user="'$RDS_USER'@'%' IDENTIFIED BY $(sql_string "$RDS_PASSWORD")"
  printf '%s;\n' "CREATE USER IF NOT EXISTS $user" "ALTER USER $user" \
    "GRANT ALL ON *.* TO '$RDS_USER'@'%' WITH GRANT OPTION"
}

set_password() { master_sql | run_sql "$@"; }

# The first start on copied files finishes their recovery, which may outlast a start for clients.
restore() {
  if [ -d $backup/db ]; then cp -a $backup/db "$1"; chown -R mysql "$1"; run_sql "$@" </dev/null
  else install_tables "$@"; run_sql "$@" <$backup/all.sql; fi
}

initialize() {
  install_tables "$@"
  { master_sql
    [ -z "$RDS_DATABASE" ] || echo "CREATE DATABASE IF NOT EXISTS \`$RDS_DATABASE\`;"
  } | run_sql "$@"
}

run_engine() {
  set -- "$@" --ssl-cert=/tmp/tls.crt --ssl-key=/tmp/tls.key
  [ $server = mariadbd ] || set -- "$@" --loose-mysqlx=OFF --plugin-load-add=mysql_clone.so
  [ $server = mysqld ] || has mariadb-backup ||
    echo 'warning: the image has no mariadb-backup, so snapshots are text dumps' >&2
  exec_server "$@" --socket=/tmp/mysql.sock --port=$RDS_PORT --bind-address=$RDS_LISTEN \
    --init-file=/tmp/init.sql
}
