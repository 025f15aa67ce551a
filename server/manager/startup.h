/*
 * How a manager starts: it resumes from its state, bootstraps a cluster, joins one, or becomes the
 * only member after the others were lost (--recover).
 */
#pragma once

#include <uv.h>

#include "server/manager/certificates/credentials.h"
#include "server/manager/identity.h"
#include "server/manager/manager_options.h"
#include "server/net/tls/join_token.h"

enum startup_outcome {
    STARTUP_FAILED = 1, /* The reason is on standard error or in the log. */
    STARTUP_DONE = 2,   /* --recover has finished, or the loop was stopped. */
};

struct startup {
    struct manager_identity self;
    bool first; /* It creates a cluster, so `self` must be stored with the first configuration. */
    struct token token, worker_token; /* Join tokens, for a new cluster. */
    struct credentials credentials;
    struct buffer authority_key; /* PEM; held until it is stored with the state of a new cluster. */
};

struct startup_claim {
    /* Called for a new manager before anything is created or requested, to bind the ports of its
     * future member `self`. Returns STARTUP_FAILED after logging the reason. */
    int (*claim)(void *context, const struct member *self);
    void *context;
    const struct sockaddr_storage *source; /* For outgoing connections (port 0); set by `claim`. */
};

/* Start in whichever way applies. Joining runs the loop. Returns 0, a startup_outcome or -errno;
 * always call startup_fini() afterwards. */
int startup_run(uv_loop_t *loop, const struct manager_options *options, struct env *env,
                const struct startup_claim *claim, struct startup *out);

void startup_fini(struct startup *startup);

/* Write the tokens to DIR/manager.token and DIR/worker.token, for the operator. */
int startup_write_tokens(const char *dir, const struct startup *startup);
