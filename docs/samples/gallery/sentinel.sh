#!/bin/sh
# One of three Sentinels, which stores what it learns in its configuration file.
set -eu
cd "$DATA"
[ -s sentinel.conf ] || cat >sentinel.conf <<END
sentinel monitor gallery ${REDIS_HOSTS%% *} 7400 2
sentinel down-after-milliseconds gallery 3000
sentinel failover-timeout gallery 10000
sentinel announce-ip $HOST
END
exec redis-server sentinel.conf --sentinel --bind "$HOST" --port "$PORT"
