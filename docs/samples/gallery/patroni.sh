#!/bin/sh
# One member of Patroni. SYNCHRONOUS is true or false.
set -eu
cd "$DATA"
cat >patroni.yml <<END
scope: gallery
name: pg$CAIS_MEMBER
etcd3:
  hosts: $(echo "$ETCD_HOSTS" | sed 's/ /:7400,/g'):7400
restapi: {listen: "$HOST:7401", connect_address: "$HOST:7401"}
watchdog: {mode: "off"}
postgresql:
  listen: $HOST:$PORT
  connect_address: $HOST:$PORT
  bin_dir: $(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
  data_dir: $DATA/db
  pgpass: $DATA/pgpass
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator}
  pg_hba: [host all all 127.0.0.0/8 trust, host replication all 127.0.0.0/8 trust]
  basebackup: {checkpoint: fast}
  parameters: {shared_buffers: 16MB, unix_socket_directories: "", dynamic_shared_memory_type: mmap}
END
# Only member 0 may create the database, so it is the first primary.
[ "$CAIS_MEMBER" != 0 ] || cat >>patroni.yml <<END
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 2
    retry_timeout: 9
    synchronous_mode: $SYNCHRONOUS
    synchronous_mode_strict: $SYNCHRONOUS
END
# PostgreSQL refuses the user id 0, and leaves shared memory behind when it is killed.
exec unshare --map-user=postgres --map-group=postgres --ipc patroni patroni.yml
