#!/bin/sh
# One Redis, which syncs every write. Member 0 is the first primary. Redis stores later changes of
# its role in its configuration file.
set -eu
cd "$DATA"
if [ ! -s redis.conf ]; then
    printf '%s\n' 'appendonly yes' 'appendfsync always' 'repl-diskless-sync no' >redis.conf
    [ "$CAIS_MEMBER" = 0 ] || echo "replicaof ${REDIS_HOSTS%% *} $PORT" >>redis.conf
fi
exec redis-server redis.conf --bind "$HOST" --port "$PORT" --replica-announce-ip "$HOST" \
    --protected-mode no
