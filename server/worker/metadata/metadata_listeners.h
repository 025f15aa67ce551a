/*
 * The listening sockets of the metadata endpoint and the API proxy: those in the host network, and
 * those inside each task's own network for as long as that exists.
 */
#pragma once

#include <uv.h>

#include "server/worker/network/network.h"

#define METADATA_HOST "169.254.170.2" /* The endpoint's address in a task's own network. */

struct metadata_listeners;

struct metadata_listeners_owner {
    /* Receives each connection, and the id of the listener that accepted it. Takes ownership of
     * `fd`. */
    void (*on_connection)(void *context, enum network_service service, unsigned listener_id,
                          int fd);
    void *context;
};

/* Listen in the networks of all current and future tasks in the worker's directory `dir`, which may
 * be NULL. The API is served only to tasks with a role. Free the result with
 * metadata_listeners_close(). */
struct metadata_listeners *metadata_listeners_open(uv_loop_t *loop, const char *dir,
                                                   const struct metadata_listeners_owner *owner);

/* Also accept connections on a socket in the host network. Takes ownership of `fd`. */
void metadata_listeners_add(struct metadata_listeners *listeners, enum network_service service,
                            int fd);

/* Close and free `listeners`. Calls closed() from the loop when that is done. */
void metadata_listeners_close(struct metadata_listeners *listeners, void (*closed)(void *context),
                              void *context);
