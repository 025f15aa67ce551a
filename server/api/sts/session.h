/*
 * Sessions: temporary credentials for a role or for the holder of an access key.
 *
 * Sessions are not stored in any table. The token contains the whole session (sts.Session),
 * encrypted with a key that every manager derives from the key of the cluster's authority. The
 * session's access key and secret are derived from the token. So any manager can verify them, and
 * replacing the authority invalidates them all.
 */
#pragma once

#include "proto/limits/names.h"
#include "proto/state.pb-c.h"
#include "proto/sts.pb-c.h"
#include "server/base/random.h"
#include "server/base/scope.h"

/* The prefix that distinguishes a session's access key from a permanent one. */
#define SESSION_KEY_PREFIX "ASIA"

enum { SESSION_TOKEN_BYTES = 12288 }; /* A longer token would not fit in the request headers. */

struct session_credentials {
    char key[ACCESS_KEY_ID_CHARS + 1];
    char secret[ACCESS_KEY_SECRET_CHARS + 1];
    char *token; /* Owned. */
};

enum session_outcome {
    SESSION_INVALID = 1, /* This cluster did not issue the token, or not with this access key. */
};

/* Create credentials for a session. The caller frees out->token. */
int session_issue(const State__Settings *settings, const Sts__Session *session,
                  random_source *random_fill, struct session_credentials *out);

/* Decrypt the token that came with an access key, and fill in the secret. The caller frees *out,
 * and must check that the session has not expired and that its role still exists. */
int session_open(const State__Settings *settings, const char *key, const char *token,
                 Sts__Session **out, char out_secret[ACCESS_KEY_SECRET_CHARS + 1]);

/* A login is a password that represents a session or a key, for clients that do not sign requests,
 * such as those of an image registry. It is encrypted with a different key than tokens, which are
 * sent in the clear next to signatures, so that neither can be used as the other. */
enum { LOGIN_S = 12 * 60 * 60 }; /* Same as ECR. */

/* The caller frees *out. */
int login_issue(const State__Settings *settings, const Sts__Session *session,
                random_source *random_fill, char **out);
/* Return SESSION_INVALID if this cluster did not issue the password. The caller frees *out. */
int login_open(const State__Settings *settings, const char *password, Sts__Session **out);

/* A ticket is any message, encrypted with a key for its type. The caller frees *out. */
int ticket_issue(const State__Settings *settings, const ProtobufCMessage *message,
                 random_source *random_fill, char **out);
/* Return NULL if this cluster did not issue the ticket. The caller frees the result. */
void *ticket_open(const State__Settings *settings, const ProtobufCMessageDescriptor *type,
                  const char *ticket);

void session_credentials_fini(struct session_credentials *credentials);

static inline void session_free(Sts__Session *session)
{
    sts__session__free_unpacked(session, NULL);
}
SCOPED(Sts__Session *, session_free);
