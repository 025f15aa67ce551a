/* Service Connect in cluster and service commands: resolves namespaces and refuses invalid
 * configurations. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/cloud_map.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ecs/connect/apply.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/ecs/service/service.h"
#include "server/model/task/service_connect.h"

#define invalid(a, ...) apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, __VA_ARGS__)

/* ---- namespaces */

/* Copy a string into the command's memory, for use as one of its members. */
static char *command_text(struct apply *a, const char *text)
{
    size_t size = strlen(text) + 1;

    return memcpy(a->memory.alloc(a->memory.allocator_data, size), text, size);
}

/* An ARN that matches no namespace, and a name that no namespace could have, are left unchanged
 * because 0.1.0 accepted them. Services that rely on them are refused. */
int connect_resolve_default(struct apply *a, Ecs__ClusterServiceConnectDefaultsRequest *defaults)
{
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0 || apply_is_before(a, LEVEL_CONNECT) || !defaults || !defaults->namespace_ ||
        !*defaults->namespace_ || strchr(defaults->namespace_, '/') ||
        strlen(defaults->namespace_) > LIMIT_DISCOVERY_NAME_CHARS)
        return err_up(r);
    r = table_namespace_by_name(a->txn, defaults->namespace_, &namespace_record);
    if (r > 0)
        r = namespace_create(a, defaults->namespace_, &namespace_record);
    if (r != 0)
        return out_up(r);
    arn = discovery_arn(settings, DISCOVERY_NAMESPACE, namespace_record->seq);
    defaults->namespace_ = command_text(a, arn);
    return 0;
}

static int find_namespace(struct apply *a, const char *name_or_arn, State__Namespace **out)
{
    int r = table_namespace_by_name_or_arn(a->txn, name_or_arn, out);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_NAMESPACE_NOT_FOUND,
                                "There is no namespace %.300s: create one with aws "
                                "servicediscovery create-http-namespace.",
                                name_or_arn ? name_or_arn : "")
                 : err_up(r);
}

int connect_choose_namespace(struct apply *a, const State__Cluster *cluster,
                             Ecs__ServiceConnectConfiguration *config)
{
    const Ecs__ClusterServiceConnectDefaultsRequest *defaults =
        cluster->spec ? cluster->spec->service_connect_defaults : NULL;
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    int r;

    if (!config || !config->enabled || (config->namespace_ && *config->namespace_))
        return 0;
    if (!defaults || !defaults->namespace_ || !*defaults->namespace_)
        return invalid(a, "Service Connect needs a namespace: specify one, or set the cluster's "
                          "serviceConnectDefaults.");
    r = find_namespace(a, defaults->namespace_, &namespace_record);
    if (r == 0)
        config->namespace_ = command_text(a, namespace_record->name);
    return out_up(r);
}

/* ---- removal */

static bool is_bare_disable(const Ecs__ServiceConnectConfiguration *config)
{
    return config->has_enabled && !config->enabled && !config->namespace_ &&
           config->n_services == 0 && !config->log_configuration;
}

void connect_normalize_removal(struct apply *a, const Ecs__CreateServiceRequest *spec,
                               Ecs__ServiceConnectConfiguration *config)
{
    const Ecs__ServiceConnectConfiguration *before =
        spec ? spec->service_connect_configuration : NULL;

    if (config && before && is_bare_disable(config) && !is_bare_disable(before) &&
        !apply_is_before(a, LEVEL_CONNECT))
        config->has_enabled = false;
}

/* ---- checks */

int connect_check_rollouts(struct apply *a, const Ecs__CreateServiceRequest *spec)
{
    const Ecs__DeploymentConfiguration *rollouts = spec->deployment_configuration;

    if (!connect_is_on(spec))
        return 0;
    if (service_is_external(spec) || service_is_code_deploy(spec))
        return invalid(a, "Service Connect needs the deployment controller ECS.");
    if (!apply_is_before(a, LEVEL_SHIFTS_CALLS))
        return 0;
    if (spec->service_connect_configuration->n_services > 0 && rollouts && rollouts->has_strategy &&
        rollouts->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                            "serviceConnectConfiguration.services with a deployment strategy other "
                            "than ROLLING is not supported by Cais: clients would call both "
                            "revisions.");
    return 0;
}

/* A scan of a namespace's registries for conflicts with a service's endpoints. */
struct conflict_scan {
    struct apply *a;
    const State__Connect *wanted;
    uint64_t service_seq;
    size_t others; /* Number of other services' endpoints. */
    int outcome;
};

static int check_registry_conflict(void *context, const State__Registry *registry)
{
    struct conflict_scan *conflict_scan = context;

    if (conflict_scan->service_seq != 0 && registry->owner_seq == conflict_scan->service_seq)
        return WALK_CONTINUE;
    conflict_scan->others += registry->endpoint != NULL;
    for (size_t i = 0; i < conflict_scan->wanted->n_endpoints && conflict_scan->outcome == 0; i++) {
        const State__Endpoint *endpoint = conflict_scan->wanted->endpoints[i];

        if (strcasecmp(endpoint->discovery_name, registry->name) == 0)
            conflict_scan->outcome =
                invalid(conflict_scan->a,
                        "The discoveryName %s is already used by another service in "
                        "the namespace.",
                        endpoint->discovery_name);
        else if (registry->endpoint && connect_same_alias(endpoint, registry->endpoint))
            conflict_scan->outcome = invalid(
                conflict_scan->a, "The clientAlias %s:%u is already used by %s in the namespace.",
                endpoint->dns_name, endpoint->port, registry->name);
    }
    return conflict_scan->outcome == 0 ? WALK_CONTINUE : WALK_STOP;
}

int connect_check(struct apply *a, uint64_t service_seq, const Ecs__CreateServiceRequest *spec,
                  const State__TaskDefinition *definition)
{
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    scope(connect_free) State__Connect *connect = NULL;
    scope(text_free) char *problem = NULL;
    struct conflict_scan conflict_scan = {.a = a, .service_seq = service_seq};
    int r;

    if (!connect_is_on(spec) || !definition->spec)
        return 0;
    r = find_namespace(a, spec->service_connect_configuration->namespace_, &namespace_record);
    if (r != 0)
        return out_up(r);
    problem = connect_resolve(spec->service_connect_configuration, namespace_record,
                              definition->spec, &connect);
    if (problem)
        return invalid(a, "%s", problem);
    conflict_scan.wanted = connect;
    r = table_registries_in(a->txn, namespace_record->seq, check_registry_conflict, &conflict_scan);
    if (r < 0 || conflict_scan.outcome != 0)
        return r < 0 ? err_up(r) : conflict_scan.outcome;
    if (conflict_scan.others + connect->n_endpoints > CONNECT_ENDPOINTS_MAX)
        return invalid(a, "A namespace can have at most %d Service Connect endpoints.",
                       CONNECT_ENDPOINTS_MAX);
    return 0;
}

/* ---- revisions */

int connect_of_revision(struct apply *a, const State__ServiceRevision *revision,
                        State__Connect **out)
{
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    const Ecs__ServiceConnectConfiguration *config;
    int r;

    if (!connect_is_on(revision->spec))
        return 0;
    config = revision->spec->service_connect_configuration;
    r = table_namespace_by_name_or_arn(a->txn, config->namespace_, &namespace_record);
    if (r == 0)
        r = table_task_definition(a->txn, revision->family, revision->revision, &definition);
    /* The configuration was validated earlier. */
    if (r == 0 && definition->spec)
        free(connect_resolve(config, namespace_record, definition->spec, out));
    return r < 0 ? err_up(r) : 0;
}
