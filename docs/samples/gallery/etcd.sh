#!/bin/sh
# One member of etcd. The arguments are more flags.
set -eu
cluster=
for peer in $CAIS_MEMBER_HOSTS; do
    cluster=$cluster,$peer=http://$peer:7401
done
exec etcd --name "$HOST" --data-dir "$DATA/etcd" --initial-cluster "${cluster#,}" \
    --listen-client-urls "http://$HOST:$PORT" --advertise-client-urls "http://$HOST:$PORT" \
    --listen-peer-urls "http://$HOST:7401" --initial-advertise-peer-urls "http://$HOST:7401" "$@"
