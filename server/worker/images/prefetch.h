/*
 * Keeps the images of the services that this worker could be given tasks of, so that a failover
 * does not need their registries (docs/reference/container-images.md).
 *
 * It polls the leader, and runs one job at a time (prefetch_job.h) for the images of one
 * deployment. Each job is repeated from time to time: that counts as a use of its images, and pulls
 * those that were removed. Nothing is stored, so a new agent starts by checking all images.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "server/worker/session/manager_link.h"

struct prefetch;

/* Everything is borrowed until prefetch_close(). */
struct prefetch_config {
    struct manager_link *link;
    const Worker__RegisterRequest *identity;
    const char *dir;
    const char *secrets_dir; /* This and `api` are as in runtime_config, and may be NULL. */
    const char *api;
    uint64_t budget_bytes;
};

struct prefetch *prefetch_open(uv_loop_t *loop, const struct prefetch_config *config);

/* Kill a running job. Accepts NULL. */
void prefetch_close(struct prefetch *prefetch);

void prefetch_turn(struct prefetch *prefetch, bool is_registered);

/* Return the number of deployments whose images are not known to be stored. Accepts NULL. */
uint32_t prefetch_missing_count(const struct prefetch *prefetch);
