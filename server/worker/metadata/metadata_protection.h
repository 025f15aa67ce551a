/*
 * Task scale-in protection, by which a task asks not to be stopped by scale-in or deployments. This
 * implements the ECS agent's task-protection/v1/state by forwarding it to the leader.
 */
#pragma once

#include <stdbool.h>

#include "proto/worker.pb-c.h"
#include "server/worker/metadata/metadata_response.h"
#include "server/worker/session/manager_link.h"

/* A request to the leader. Zeroed if there is none. */
struct metadata_protect {
    char *task_id, *task_arn;
    bool change, enabled;
    int32_t minutes;
    struct buffer *response_body;
    void (*on_done)(void *context, unsigned status);
    void *context;
};

void metadata_protect_fini(struct metadata_protect *protect);

/* Parse a request. `change` means a PUT with a body. Return 0 and fill *out, or return an HTTP
 * error status and append its body to `response_body`. */
unsigned metadata_protect_read(const struct metadata_caller *caller, bool change,
                               const struct buffer *body, struct metadata_protect *out,
                               struct buffer *response_body);

/* Send the request to the leader. Appends the response body, then calls on_done() once: from the
 * loop, or immediately if there is no leader. */
void metadata_protect_send(struct metadata_protect *protect, struct manager_link *link,
                           const Worker__RegisterRequest *identity, struct buffer *response_body,
                           void (*on_done)(void *context, unsigned status), void *context);
