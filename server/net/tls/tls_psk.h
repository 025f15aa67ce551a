/*
 * Passes, which replace certificates in most handshakes between a worker and a manager.
 *
 * A pass names its worker in clear text, and has a key derived from that name and the managers'
 * secret. A worker gets one with its certificate, with the same expiry. Every manager can verify it
 * with the secret alone, and such a handshake costs a fifth of the work. Technically it is a TLS
 * 1.3 external pre-shared key (RFC 8446 2.2) with a fresh Diffie-Hellman exchange, so a stolen pass
 * does not decrypt earlier connections.
 *
 * If a pass is not accepted, for whatever reason, certificates are used.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/net/tls/identity.h"

enum {
    TLS_PASS_NAME = 48, /* Worker's id (16), key (16), expiry (8), checksum (8). */
    TLS_PASS_KEY = 32,
};

struct tls_pass {
    uint8_t name[TLS_PASS_NAME];
    uint8_t key[TLS_PASS_KEY];
};

/* Create a pass from the id, key and expiry of a worker's certificate. */
void tls_pass_make(struct bytes secret, const struct identity *worker, struct tls_pass *out);

/* Verify a pass's name and derive its key. Fills in `out`, and `out_worker` except for cluster and
 * not_before. Return false if the name is invalid or has expired. */
bool tls_pass_read(struct bytes secret, struct bytes name, int64_t now_s, struct tls_pass *out,
                   struct identity *out_worker);
