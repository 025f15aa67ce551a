/*
 * A client that sends API requests to the leader, one at a time. It first works through a list of
 * setup steps, and retries each until it has succeeded. Later requests are sent once.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "storage/env/env.h"
#include "tests/sim/net.h"

struct world;

struct api_step {
    const char *action;
    /* The request's JSON members, in which ' stands for ", ` for \", $$ for $, and $ for a value.
     */
    const char *members;
    /* Gives the value for a setup step, or NULL until the tables contain what an earlier step has
     * created. May be NULL. */
    char *(*lookup)(struct txn *txn, const State__Settings *settings);
};

/* An IAM policy with one statement, for api_step.members. */
#define ALLOW(members) "'{`Version`:`2012-10-17`,`Statement`:{`Effect`:`Allow`," members "}}'"

struct api_client {
    struct world *world;
    const char *name;
    size_t host;
    const struct api_step *setup;
    size_t setup_count, setup_done;
    struct pipe *pipe; /* Non-NULL while a request is in progress. */
    uint64_t sent_us;
};

/* Adds a host to the network. Borrows all pointers. */
void api_client_init(struct api_client *client, struct world *world, const char *name,
                     const struct api_step *setup, size_t setup_count);

static inline bool api_client_is_set_up(const struct api_client *client)
{
    return client->setup_done == client->setup_count;
}

/* Call periodically to advance the setup and time out requests. Return whether api_client_send()
 * may be called now. */
bool api_client_poll(struct api_client *client);

void api_client_send(struct api_client *client, const struct api_step *step, const char *value);
