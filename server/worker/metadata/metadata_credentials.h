/*
 * Serves the credentials of task roles, like the ECS agent's /v2/credentials.
 *
 * The leader issues them for tasks that are assigned to this worker. They are cached in memory for
 * half of their lifetime. While no leader responds, cached credentials are served for as long as
 * they are valid.
 */
#pragma once

#include "proto/worker.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/session/manager_link.h"

struct metadata_credentials;

/* The caller frees the result. */
struct metadata_credentials *metadata_credentials_new(void);
void metadata_credentials_free(struct metadata_credentials *credentials); /* Accepts NULL. */

/* Get the credentials of a task that has a role. Appends the response body to `out`, then calls
 * on_done() once, either immediately or from the loop. `link` may be NULL. Copies `task_id`, and
 * borrows the other arguments until on_done(). */
void metadata_credentials_get(struct metadata_credentials *credentials, const char *task_id,
                              struct manager_link *link, const Worker__RegisterRequest *identity,
                              struct buffer *out, void (*on_done)(void *context, unsigned status),
                              void *context);

/* Append an error body in the ECS agent's format. Return `status`. */
unsigned metadata_credentials_refuse(struct buffer *out, unsigned status, const char *code,
                                     const char *message);
