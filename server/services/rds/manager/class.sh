# shellcheck shell=sh disable=SC2046,SC2086,SC2154
# The defaults of AWS's parameter groups, for a class with RDS_MEMORY_MIB (scripts.h).
least() { echo $(($1 < $2 ? $1 : $2)); }

# AWS's DBInstanceClassMemory omits what the system needs. AWS does not publish how much that is,
# so this is fitted to the numbers of connections in its guide.
usable_mib() { echo $(($1 - $(least $(($1 / 4)) 512))); }

# The arguments of the next two functions are DBInstanceClassMemory in bytes, and the memory in MiB
# for which buffers are sized.
postgres_defaults() {
  echo --max_connections=$(least $(($1 / 9531392)) 5000) \
    --shared_buffers=$(($(usable_mib $2) / 4))MB --effective_cache_size=$(($(usable_mib $2) / 2))MB
  case $(postgres -V) in *') 9.'* | *') 1'[0-4]*) return ;; esac
  echo --rds.force_ssl=1
}

# The server and a snapshot need 768 MiB besides the pool. MySQL would round a pool up to whole GiB.
mysql_defaults() {
  pool=$(least $(($(usable_mib $2) * 3 / 4)) $(($2 - 768)))
  echo --innodb_buffer_pool_size=$((pool < 128 ? 128 : pool - pool % (pool < 1024 ? 128 : 1024)))M
  if [ $server = mysqld ]; then echo --max_connections=$(($1 / 12582880))
  else echo --max_connections=$(least $(($1 / 25165760)) 12000); fi
}

# Run an action with the defaults before its options, which therefore win. A class may be larger
# than the machine, so buffers are sized for at most half of that.
with_class() {
  action=$1; shift
  read -r _ machine_kib _ </proc/meminfo
  defaults=$(${owner}_defaults $(($(usable_mib $RDS_MEMORY_MIB) << 20)) \
    $(least $RDS_MEMORY_MIB $((machine_kib / 2048))))
  case " $* " in *' --rds.force_ssl='*) defaults=${defaults%--rds.force_ssl=1} ;; esac
  $action $defaults "$@"
}
