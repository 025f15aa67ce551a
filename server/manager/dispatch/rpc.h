/*
 * A worker's call on its way through the core; the worker RPC's counterpart of call.h.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/worker.pb-c.h"
#include "server/base/list.h"
#include "server/net/tls/identity.h"

enum rpc_kind {
    RPC_CERTIFY,
    RPC_REGISTER,
    RPC_PULL,
    RPC_REPORT,
    RPC_RENEW,
    RPC_PREFETCH,
    RPC_AWAIT_LEADER,
};

struct rpc {
    struct list link; /* Used by the core while it holds the call. */
    enum rpc_kind kind;
    ProtobufCMessage *request; /* Its type depends on `kind`. Borrowed until `done`. */
    /* Called once, on the core's thread. It must only pass the call back. */
    void (*done)(struct rpc *rpc);
    ProtobufCMessage *response; /* Set before `done`. The submitter frees it. */

    /* The caller presented the certificate of the worker that the request names. Always true
     * without TLS. */
    bool is_certified;
    bool is_removed; /* The worker with this id and key was removed. Set by the core. */

    /* The public key of the worker's certificate or, for RPC_CERTIFY, the key to be certified, as
     * in struct identity. "" without TLS. */
    char key[IDENTITY_KEY_CHARS + 1];

    /* For RPC_CERTIFY with outcome OK: the settings, which hold the signing authority. Set before
     * `done`. The submitter frees them. */
    State__Settings *settings;

    /* Private to the core. */
    uint64_t worker_seq;
    uint64_t deadline_ms;
    uint64_t received_ms;
    uint64_t round; /* The read round that must confirm this leader; 0: not started. */
};
