/*
 * Service Connect definitions that managers and workers share (docs/reference/service-connect.md).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"

/* Set on workers that have a proxy. */
#define CONNECT_ATTRIBUTE "ecs.capability.service-connect-v1"
#define CONNECT_PROXY     "ecs-service-connect" /* The proxy's container name in logs. */
#define CONNECT_DOMAIN    "connect.cais.internal"

enum {
    CONNECT_ENDPOINTS_MAX = 200, /* Per namespace. */
    /* Targets sent to one proxy, so that they fit into a UDP DNS answer. */
    CONNECT_TARGETS_MAX = 24,
    CONNECT_SHARES = 256,
};

/* Whether a service uses Service Connect. spec may be NULL. */
static inline bool connect_is_on(const Ecs__CreateServiceRequest *spec)
{
    return spec && spec->service_connect_configuration &&
           spec->service_connect_configuration->enabled;
}

/* Return the DNS name whose SRV records are an endpoint's targets. If the service has many tasks, a
 * proxy gets a subset that depends on `share`. The caller frees the result. */
char *connect_targets_name(uint64_t registry_seq, uint8_t share);

/* Parse such a name. Returns false for any other name. */
bool connect_targets_parse(const char *name, uint64_t *out_registry_seq, uint8_t *out_share);
