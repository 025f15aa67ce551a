/*
 * How Service Connect is stored in the tables.
 *
 * A service revision stores its configuration in resolved form (state.Connect). Each endpoint of
 * the service's current deployments has a Cloud Map service (a registry), whose instances are the
 * tasks that have this endpoint. A client task receives all endpoints of its namespace when it
 * starts.
 */
#pragma once

#include "server/api/cloudmap/tables.h"

/* Return the name of an endpoint's registry (borrowed), or NULL if the request has no port name
 * either. */
static inline const char *connect_discovery_name(const Ecs__ServiceConnectService *service)
{
    return service->discovery_name && *service->discovery_name ? service->discovery_name
                                                               : service->port_name;
}

struct apply;

/* Return whether Describe responses include the service's configuration. `spec` may be NULL. */
static inline bool connect_is_shown(const Ecs__CreateServiceRequest *spec)
{
    return spec && spec->service_connect_configuration &&
           spec->service_connect_configuration->has_enabled;
}

/* Terraform removes a configuration with an update that has only `enabled: false`, and expects to
 * see none afterwards. If the service has more than that configured, this empties such a `config`,
 * which may be NULL. */
void connect_normalize_removal(struct apply *a, const Ecs__CreateServiceRequest *spec,
                               Ecs__ServiceConnectConfiguration *config);

bool connect_is_discovery_name(const char *name);
bool connect_is_dns_name(const char *name);

/* Resolve an enabled configuration. Return NULL and set *out, or return the reason why the
 * definition cannot run with it. The caller frees either. */
char *connect_resolve(const Ecs__ServiceConnectConfiguration *config,
                      const State__Namespace *namespace_record,
                      const Ecs__RegisterTaskDefinitionRequest *definition, State__Connect **out);

/* Return whether clients would reach both endpoints at the same name and port. */
bool connect_same_alias(const State__Endpoint *one, const State__Endpoint *other);

/* Return the endpoint with this registry (borrowed), or NULL. `connect` may be NULL. */
const State__Endpoint *connect_endpoint(const State__Connect *connect, uint64_t registry_seq);

static inline void connect_free(State__Connect *connect)
{
    state__connect__free_unpacked(connect, NULL);
}
SCOPED(State__Connect *, connect_free);
