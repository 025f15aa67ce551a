/*
 * An endpoint is a container's network namespace and, unless the mode is `none`, its interface on
 * the worker's bridge. The containers of an awsvpc task share one endpoint; all others have their
 * own.
 *
 * Each endpoint has a file namespaces/NAME in the task's network directory (network_subnet.h). The
 * file is created before the endpoint and removed last, so that all of a task's endpoints can be
 * found.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/network/network_subnet.h"

enum network_endpoint_outcome {
    ENDPOINT_REFUSED = 1,
};

#define ENDPOINT_OF_TASK "task" /* NAME of the endpoint that all containers share. */

/* The task that endpoints belong to. It has a directory in `net`. */
struct endpoint_owner {
    const struct worker_net *net;
    const char *task_id;
    int lock_fd;    /* Holds the lock on that directory. Child programs inherit it (program.h). */
    int user_space; /* As in struct network_request. */
    bool short_loopback; /* Call netns_shorten_loopback() in new namespaces. */
    bool resolves;       /* The worker's DNS server answers at the gateway's address. */
};

/* Return the path of the endpoint's namespace. The caller frees the result. */
char *endpoint_path(const struct worker_net *net, const char *task_id, const char *name);

/* Create the namespace and its rules. If `out_interface` is not NULL, also connect it to the
 * bridge; the caller frees *out_interface. On ENDPOINT_REFUSED the caller frees *out_problem. After
 * any failure, call endpoints_remove(). */
int endpoint_create(const struct endpoint_owner *owner, const char *name,
                    State__NetworkInterface **out_interface, char **out_problem);

/* Remove all of the task's endpoints, if any, whatever state they are in. Their files stay. */
int endpoints_remove(const struct endpoint_owner *owner, char **out_problem);
