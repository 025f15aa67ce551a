/*
 * Manager certificates: each manager requests its next one from the leader before the current one
 * expires, and the leader signs it with the authority's key.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"
#include "server/base/bytes.h"

struct core;

/* The leader's record of a member's certificate and of its request for the next one. */
struct certify_slot {
    uint64_t id; /* 0 if the slot is free. */
    int64_t ends_s;
    struct buffer request; /* Empty if there is none. */
};

/* The state of this manager's certificate and, on the leader, of the members'
 * (manager_certificates.c). */
struct certify {
    int64_t ends_s;   /* Expiry of our certificate; 0 if there is none. */
    bool is_reported; /* `ends_s` was sent to the leader `reported_to` at `reported_ms`. */
    uint64_t reported_to, reported_ms;
    struct buffer request; /* PKCS #10 request for our next certificate; empty if none is needed. */
    bool alone;
    int64_t from_s, until_s;
    bool is_answered; /* A response has arrived, in `problem` or `certificate`. */
    struct buffer problem, certificate;
    struct certify_slot slots[LIMIT_MANAGERS];
};

struct certify_params {
    uint64_t id;          /* The manager that the certificate names. */
    struct bytes request; /* PKCS #10, PEM. */
    int64_t from_s;       /* As in authority_grant. */
    int64_t until_s;      /* An expiry later than the normal lifetime gives, or 0. */
};

/* Sign with the authority's key from the tables; call within a turn. Appends the certificate to
 * `out` and sets *out_problem to NULL, or sets it to an error message. */
int certify_sign(const struct core *core, const struct certify_params *params, struct buffer *out,
                 const char **out_problem);
/* Handle a certificate frame. Returns false for any other frame. */
bool certify_receive(struct core *core, const Peer__PeerFrame *frame);
/* Request this manager's certificate and, on the leader, sign pending requests. */
int certify_turn(struct core *core);
/* After the commit, call config.certified with the response. */
void certify_finish(struct core *core);
/* Return when this member's certificate expires, or 0 if unknown. */
int64_t certify_ends_s(const struct core *core, uint64_t id);
void certify_fini(struct core *core);
