/*
 * Sessions: credentials that hold for some time, for a role or for who has an access key.
 *
 * No table has them. A session's token says all of it (sts.Session), sealed with a key that every
 * manager derives from that of the cluster's authority; its access key and secret are derived from
 * the token. So any manager checks them, and a new authority ends them all.
 */
#pragma once

#include "proto/base/random.h"
#include "proto/base/scope.h"
#include "proto/limits/names.h"
#include "proto/state.pb-c.h"
#include "proto/sts.pb-c.h"

/* The beginning of a session's access key, by which it is told from those that last. */
#define SESSION_KEY_PREFIX "ASIA"

enum { SESSION_TOKEN_BYTES = 12288 }; /* More do not come in a request's head. */

struct session_credentials {
    char key[ACCESS_KEY_ID_CHARS + 1];
    char secret[ACCESS_KEY_SECRET_CHARS + 1];
    char *token; /* Owned. */
};

enum session_outcome {
    SESSION_INVALID = 1, /* This cluster has made no such token, or not with this key. */
};

/* Make credentials for a session. Gives out->token. */
int session_issue(const State__Settings *settings, const Sts__Session *session,
                  random_source *random_fill, struct session_credentials *out);

/* Open the token that came with an access key. Gives *out, and fills in the secret. Whether the
 * session has expired, and whether its role is still there, is the caller's to check. */
int session_open(const State__Settings *settings, const char *key, const char *token,
                 Sts__Session **out, char out_secret[ACCESS_KEY_SECRET_CHARS + 1]);

/* A login: a password that stands for a session or a key, where clients do not sign, as in front of
 * a registry of images. It is sealed otherwise than tokens are, which are sent in the open beside
 * signatures: neither can be used for the other. */
enum { LOGIN_S = 12 * 60 * 60 }; /* As with ECR. */

/* Gives *out. */
int login_issue(const State__Settings *settings, const Sts__Session *session,
                random_source *random_fill, char **out);
/* Gives *out. SESSION_INVALID: this cluster has made no such password. */
int login_open(const State__Settings *settings, const char *password, Sts__Session **out);

void session_credentials_fini(struct session_credentials *credentials);

static inline void session_free(Sts__Session *session)
{
    sts__session__free_unpacked(session, NULL);
}
SCOPED(Sts__Session *, session_free);
