/*
 * Service tags for settings that ECS has no parameter for. Any unmodified client can set tags: the
 * aws CLI, boto3, Terraform (decision 35).
 *
 * cais:lost-after: SECONDS, or `never`. How long a worker may be silent before the service's tasks
 * on it are replaced; never less than the managers' timeout for all workers.
 *
 * cais:stop-first: `oldest`, `newest`, `fullest` (on the worker with the most tasks) or `balanced`,
 * the default. Which task is stopped when there are too many.
 *
 * cais:rebalance: `on` or `off`, the default. Whether tasks are moved between workers for a better
 * balance (scheduler/service/worker_balance.h).
 *
 * cais:volumes: `hold`, `prefer` or `any`. Whether a task must, should or need not run on the
 * worker that has its shared volumes. `share` is `hold` for tasks that may write beside others.
 * Standalone tasks can have this tag too (docs/reference/volumes.md).
 *
 * cais:failover-after: SECONDS. After how long a service continues from its volumes' standby
 * copies. It implies cais:exclusive=on, and a cais:lease of that length.
 *
 * cais:members: `on` or `off`, the default. Whether each task has a lasting number, host name and
 * volumes of its own.
 *
 * cais:exclusive: `on` or `off`, the default. Whether a task is replaced only when it has certainly
 * ended. cais:lease: SECONDS. How long such a task runs without contact to the leader.
 *
 * cais:virtual-address: `on` or `off`, the default. Whether the service has an address that
 * outlasts its tasks (server/model/network/virtual_address.h).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"

#define VOLUMES_TAG  "cais:volumes"
#define FAILOVER_TAG "cais:failover-after"

#define SERVICE_TAG_NEVER       UINT64_MAX
#define SERVICE_TAG_MAX_SECONDS 2592000u /* 30 days: the maximum for cais:lost-after. */

enum {
    SERVICE_LEASE_MIN_SECONDS = 2,
    SERVICE_LEASE_DEFAULT_SECONDS = 10,
    SERVICE_LEASE_MAX_SECONDS = 3600,
    SERVICE_FAILOVER_MIN_SECONDS = 5,
};

enum service_volumes { VOLUMES_DEFAULT, VOLUMES_HOLD, VOLUMES_PREFER, VOLUMES_ANY };

enum service_stop_first {
    STOP_FIRST_BALANCED,
    STOP_FIRST_OLDEST,
    STOP_FIRST_NEWEST,
    STOP_FIRST_FULLEST
};

/* All zeroes: no such tags. */
struct service_tags {
    uint64_t lost_after_ms;
    enum service_stop_first stop_first;
    bool rebalance;
    enum service_volumes volumes;
    bool shares; /* With VOLUMES_HOLD. */
    bool members;
    bool exclusive;
    bool virtual_address;
    uint32_t lease_ms;    /* 0: the default. */
    uint32_t failover_ms; /* 0: never. */
};

/* Parse the tags. Returns NULL, or a static error message for the user. */
const char *service_tags_read(size_t count, Ecs__Tag *const *tags, struct service_tags *out);

/* Return the tags of a stored service, which were valid when they were set. `spec` may be NULL. */
struct service_tags service_tags_of(const Ecs__CreateServiceRequest *spec);

/* Return those that apply to a standalone task. An invalid value counts as none. */
struct service_tags service_tags_of_task(size_t count, Ecs__Tag *const *tags);
