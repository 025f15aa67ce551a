/*
 * Chooses the tasks that a Service Connect proxy calls. While a deployment shifts traffic, their
 * weights give each revision its share, however many tasks it has.
 */
#pragma once

#include "server/api/cloudmap/endpoints.h"
#include "server/model/task/service_connect.h"

struct connect_targets {
    const Discovery__Instance *instances[CONNECT_TARGETS_MAX];
    uint16_t weights[CONNECT_TARGETS_MAX]; /* For SRV records. */
    size_t count;
};

/* Choose the targets for the proxies of one of the CONNECT_SHARES. They are stable while the
 * endpoints are. *out borrows from `endpoints`. */
void connect_targets_choose(const struct endpoints *endpoints, uint8_t share,
                            struct connect_targets *out);
