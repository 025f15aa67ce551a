# shellcheck shell=sh disable=SC2034,SC2086,SC2154
# The part of the script for MySQL and MariaDB (scripts.h). It follows common.sh.
owner=mysql stop_signal=TERM
server=mysqld client=mysql tool=mysql login='--no-defaults --user=root'

# From 11.4 on, MariaDB's clients would use TLS on a socket too, and verify it.
! has mariadbd || server=mariadbd client=mariadb tool=mariadb- login="$login --skip-ssl"
admin="$login --socket=/tmp/mysql.sock"
answers() { ${tool}admin $admin ping; }

query() { $client $admin -Ne "$1"; }
own="table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"
plain_tables="information_schema.tables WHERE $own AND engine NOT IN ('InnoDB', 'MEMORY')"

can_copy_files() {
  [ $server = mysqld ] || { has mariadb-backup; return; }
  [ "$(query "SELECT COUNT(*) AND NOT EXISTS (SELECT 1 FROM $plain_tables AND engine NOT IN
      ('MyISAM', 'MRG_MYISAM', 'CSV', 'ARCHIVE', 'BLACKHOLE', 'FEDERATED'))
    FROM information_schema.plugins WHERE plugin_name = 'clone' AND plugin_status = 'ACTIVE'")" = 1 ]
}

# The errors of mariadb-backup come after a line for each file.
run_backup() {
  mariadb-backup "$@" 2>/tmp/backup.log || fail "$(tail -n 5 /tmp/backup.log)"
}

# Run statements in the session that holds the locks, and wait for them.
in_session() {
  printf '%s; SELECT 1;\n' "$1" >&7
  read -r _ <&8 || fail 'cannot hold a read lock on the tables that are not InnoDB'
}

# MySQL's clone plugin copies only InnoDB's tables. The others are copied as files, and are locked
# against writes throughout, so that all are of one instant. No table is created meanwhile.
clone() {
  mkdir $1/plain; mkfifo $1/in $1/out
  $client $admin -N --unbuffered --skip-reconnect <$1/in >$1/out &
  exec 7>$1/in 8<$1/out; rm $1/in $1/out
  in_session "SET lock_wait_timeout = 60, wait_timeout = 86400, group_concat_max_len = 1 << 30;
    LOCK INSTANCE FOR BACKUP;
    SELECT IFNULL(CONCAT('FLUSH TABLES ', GROUP_CONCAT(sys.quote_identifier(table_schema), '.',
      sys.quote_identifier(table_name)), ' WITH READ LOCK'), 'DO 0') INTO @flush FROM $plain_tables;
    PREPARE locking FROM @flush; EXECUTE locking"
  query "CLONE LOCAL DATA DIRECTORY '$1/db'"
  (cd $live/db || exit
    for file in */*.MY[DI] */*.MRG */*.CS[VM] */*.ARZ; do
      [ ! -e "$file" ] || [ "${file%/*}" = mysql ] || cp -p --parents -- "$file" $1/plain
    done)
  in_session 'UNLOCK TABLES'
  exec 7>&-; wait $!
  rmdir $1/plain 2>/dev/null || mv $1/db $1/innodb
}

copy_files() {
  chown mysql $1
  [ $server = mariadbd ] || { clone $1; return; }
  run_backup $admin --backup --target-dir=$1/db
  run_backup --no-defaults --prepare --target-dir=$1/db
}

# Without --flush-privileges, loading a dump fails at a view whose definer is not loaded yet.
write_text() {
  column=$(query "SELECT CONCAT_WS('.', table_schema, table_name, column_name)
    FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
    WHERE $own AND table_type <> 'VIEW' AND data_type = 'float' AND numeric_scale IS NULL LIMIT 1")
  [ -z "$column" ] || fail "a text dump would round the FLOAT column $column: use an image with \
mariadb-backup or MySQL's clone plugin, or change it to DOUBLE"
  plain_count=$(query "SELECT COUNT(*) FROM $plain_tables") isolation=--lock-all-tables
  [ $plain_count != 0 ] || isolation=--single-transaction
  ${tool}dump $admin --all-databases $isolation --routines --events --hex-blob \
    --flush-privileges --max-allowed-packet=1G >$1/all.sql
}

# A snapshot has the data directory db, or its parts innodb and plain, or all.sql.
dump() {
  mkdir $1
  if can_copy_files; then copy_files $1; else write_text $1; fi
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
# On a clone it also empties the tables that are not InnoDB.
restore() {
  [ ! -e $backup/all.sql ] || { install_tables "$@"; run_sql "$@" <$backup/all.sql; return; }
  if [ -d $backup/db ]; then cp -a $backup/db "$1"; else cp -a $backup/innodb "$1"; fi
  chown -R mysql "$1"; run_sql "$@" </dev/null
  [ ! -d $backup/plain ] || { cp -R $backup/plain/. "$1"; chown -R mysql "$1"; }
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
