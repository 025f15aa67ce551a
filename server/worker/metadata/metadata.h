/*
 * The task metadata endpoint, served to tasks over HTTP as the ECS agent does:
 *
 *   $ECS_CONTAINER_METADATA_URI_V4, .../task, .../stats, .../task/stats     (metadata_response.h)
 *   $ECS_AGENT_URI/task-protection/v1/state                                 GET and PUT
 *   $AWS_CONTAINER_CREDENTIALS_RELATIVE_URI, or FULL        (metadata_credentials.h)
 *
 * Tasks with a role also get a proxy to the API (api_proxy.h).
 *
 * The URIs contain the task's id and a secret that only its containers are given; the caller is
 * identified by checking them against the task's directory. Tasks in awsvpc or bridge mode use
 * 169.254.170.2. All others use loopback addresses of the machine, with ports that do not change.
 *
 * Responses are built in the loop's thread pool. Requests that were forwarded or name another host
 * are refused, because a browser or proxy on this machine is not a task.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/worker.pb-c.h"
#include "server/worker/session/manager_link.h"
#include "server/worker/session/manager_list.h"

struct metadata;

enum {
    METADATA_PER_S = 40, /* Requests per second from all tasks together, as in ECS. */
    METADATA_BURST = 60, /* Maximum burst of requests. */
};

struct metadata_config {
    const char *dir;     /* The worker's directory. Copied. */
    const char *address; /* The worker's numeric address; used if it is a loopback address. */
    bool networks;       /* Tasks may have networks of their own. */
    uint64_t seed;       /* For choosing the port at the first start. */
};

/* Start listening. Close *out with metadata_close(). */
int metadata_open(uv_loop_t *loop, const struct metadata_config *config, struct metadata **out);

/* URLs for tasks in the host network, such as "http://127.0.0.1:61234". Java's SDK accepts
 * credentials only from 127.0.0.1; in a lab the other URLs may use another loopback address. */
struct metadata_urls {
    const char *metadata, *credentials, *api;
};

/* The result is valid until metadata_close(). */
const struct metadata_urls *metadata_urls(const struct metadata *metadata);

/* Set the link to the managers, for requests that only they can answer. Borrows all arguments until
 * metadata_close(). */
void metadata_use(struct metadata *metadata, struct manager_link *link,
                  const struct manager_list *managers, const Worker__RegisterRequest *identity);

/* Close `metadata`, which may be NULL. It is freed in a later iteration of the loop. */
void metadata_close(struct metadata *metadata);
