/*
 * Certificates of managers: each asks the leader for its next one before its own ends, and the
 * leader signs with the authority's key.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"

struct core;

/* What the leader knows of a member's certificate, and the request for its next one. */
struct certify_note {
    uint64_t id; /* 0: free. */
    int64_t ends_s;
    struct buffer request; /* Empty: none. */
};

/* This manager's certificate, and as the leader the members': manager_certificates.c. */
struct certify {
    int64_t ends_s; /* When ours ends; 0: there is none. */
    bool is_told;   /* The leader told_to was told ends_s, at told_ms. */
    uint64_t told_to, told_ms;
    struct buffer request; /* PKCS #10, for our next one; empty: none is wanted. */
    bool alone;
    int64_t from_s, until_s;
    bool is_answered; /* An answer has come: problem or certificate. */
    struct buffer problem, certificate;
    struct certify_note notes[LIMIT_MANAGERS];
};

struct certify_wish {
    uint64_t id;          /* The manager that the certificate names. */
    struct bytes request; /* PKCS #10, PEM. */
    int64_t from_s;       /* As authority_grant has it. */
    int64_t until_s;      /* A later end than by its life; 0: none. */
};

/* (turn) Sign with the authority's key, from the tables. Appends the certificate to out, or sets
 * *out_problem to the reason; otherwise that is NULL. */
int certify_sign(const struct core *core, const struct certify_wish *wish, struct buffer *out,
                 const char **out_problem);
/* Take a frame about certificates. False: it is about something else. */
bool certify_receive(struct core *core, const Peer__PeerFrame *frame);
/* Ask for this manager's certificate, and as the leader sign those that were asked for. */
int certify_turn(struct core *core);
/* After the commit: call config.certified with the answer. */
void certify_finish(struct core *core);
/* When this member's ends; 0: unknown. */
int64_t certify_ends_s(const struct core *core, uint64_t id);
void certify_fini(struct core *core);
