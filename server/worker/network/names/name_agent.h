/*
 * The agent's side of the DNS server (name_server.h): starts or adopts it, restarts it when it has
 * exited, and relays its queries to the managers.
 *
 * A server started by another version of the program is replaced, and exits only once the new one
 * serves all tasks.
 */
#pragma once

#include "server/worker/network/map/map_watch.h"
#include "server/worker/session/manager_list.h"

struct name_agent;

struct name_agent_config {
    struct manager_link *link; /* Borrowed until name_agent_close(), as are `managers` and `dir`. */
    const struct manager_list *managers;
    const char *dir;
};

/* Tasks can use the server as soon as this has returned. */
struct name_agent *name_agent_open(uv_loop_t *loop, const struct name_agent_config *config);

/* Call on each turn. */
void name_agent_turn(struct name_agent *agent, bool is_registered);

/* Close and free `agent`, which may be NULL. The server keeps running while it has tasks. */
void name_agent_close(struct name_agent *agent);

/* Return the reconciler that tells the server which domains and names are the cluster's. Copies
 * `dir`. */
struct map_reconciler name_agent_reconciler(const char *dir);
