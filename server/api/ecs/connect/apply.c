/* Service Connect in the commands of clusters and services: namespaces, and what is refused. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/cloud_map.h"
#include "proto/task/service_connect.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/ecs/service/service.h"
#include "server/api/state/apply_internal.h"

#define invalid(a, ...) apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, __VA_ARGS__)

/* ---- namespaces */

/* Copy a text for a member of the command, which lives as long as that does. */
static char *command_text(struct apply *a, const char *text)
{
    size_t size = strlen(text) + 1;

    return memcpy(a->memory.alloc(a->memory.allocator_data, size), text, size);
}

/* An ARN that leads nowhere, and a name that no namespace can have, stay as they are: 0.1.0 took
 * them. Services that rely on them are refused. */
int connect_settle_default(struct apply *a, Ecs__ClusterServiceConnectDefaultsRequest *asked)
{
    scope(namespace_record_free) State__Namespace *within = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0 || settings->level < 2 || !asked || !asked->namespace_ || !*asked->namespace_ ||
        strchr(asked->namespace_, '/') || strlen(asked->namespace_) > LIMIT_FOUND_NAME_CHARS)
        return err_up(r);
    r = table_namespace_by_name(a->txn, asked->namespace_, &within);
    if (r > 0)
        r = namespace_make(a, asked->namespace_, &within);
    if (r != 0)
        return out_up(r);
    arn = discovery_arn(settings, DISCOVERY_NAMESPACE, within->seq);
    asked->namespace_ = command_text(a, arn);
    return 0;
}

static int find_namespace(struct apply *a, const char *asked, State__Namespace **out)
{
    int r = table_namespace_asked(a->txn, asked, out);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_NAMESPACE_NOT_FOUND,
                                "There is no namespace %.300s: aws servicediscovery "
                                "create-http-namespace makes one.",
                                asked ? asked : "")
                 : err_up(r);
}

int connect_choose_namespace(struct apply *a, const State__Cluster *cluster,
                             Ecs__ServiceConnectConfiguration *asked)
{
    const Ecs__ClusterServiceConnectDefaultsRequest *defaults =
        cluster->spec ? cluster->spec->service_connect_defaults : NULL;
    scope(namespace_record_free) State__Namespace *within = NULL;
    int r;

    if (!asked || !asked->enabled || (asked->namespace_ && *asked->namespace_))
        return 0;
    if (!defaults || !defaults->namespace_ || !*defaults->namespace_)
        return invalid(a, "Service Connect needs a namespace: name one, or give the cluster "
                          "serviceConnectDefaults.");
    r = find_namespace(a, defaults->namespace_, &within);
    if (r == 0)
        asked->namespace_ = command_text(a, within->name);
    return out_up(r);
}

/* ---- removal */

static bool is_only_off(const Ecs__ServiceConnectConfiguration *asked)
{
    return asked->has_enabled && !asked->enabled && !asked->namespace_ && asked->n_services == 0 &&
           !asked->log_configuration;
}

int connect_note_removal(struct apply *a, const Ecs__CreateServiceRequest *spec,
                         Ecs__ServiceConnectConfiguration *asked)
{
    const Ecs__ServiceConnectConfiguration *before =
        spec ? spec->service_connect_configuration : NULL;
    uint32_t level;
    int r;

    if (!asked || !before || !is_only_off(asked) || is_only_off(before))
        return 0;
    r = apply_level(a, &level);
    if (r == 0 && level >= 2)
        asked->has_enabled = false;
    return err_up(r);
}

/* ---- what is refused */

int connect_check_rollouts(struct apply *a, const Ecs__CreateServiceRequest *spec)
{
    const Ecs__DeploymentConfiguration *rollouts = spec->deployment_configuration;

    if (!connect_is_on(spec))
        return 0;
    if (service_is_external(spec) || service_is_code_deploy(spec))
        return invalid(a, "Service Connect needs the deployment controller ECS.");
    if (spec->service_connect_configuration->n_services > 0 && rollouts && rollouts->has_strategy &&
        rollouts->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                            "serviceConnectConfiguration.services with a deployment strategy other "
                            "than ROLLING is not supported by Cais: clients would call both "
                            "revisions.");
    return 0;
}

/* A look through the registries of a namespace, for what a service wants to have there. */
struct claim {
    struct apply *a;
    const State__Connect *wanted;
    uint64_t service_seq;
    size_t others; /* Endpoints of other services. */
    int outcome;
};

static int meet_registry(void *context, const State__Registry *registry)
{
    struct claim *claim = context;

    if (claim->service_seq != 0 && registry->owner_seq == claim->service_seq)
        return WALK_ON;
    claim->others += registry->endpoint != NULL;
    for (size_t i = 0; i < claim->wanted->n_endpoints && claim->outcome == 0; i++) {
        const State__Endpoint *endpoint = claim->wanted->endpoints[i];

        if (strcasecmp(endpoint->discovery_name, registry->name) == 0)
            claim->outcome = invalid(claim->a,
                                     "The discoveryName %s is already used by another service in "
                                     "the namespace.",
                                     endpoint->discovery_name);
        else if (registry->endpoint && connect_same_alias(endpoint, registry->endpoint))
            claim->outcome =
                invalid(claim->a, "The clientAlias %s:%u is already used by %s in the namespace.",
                        endpoint->dns_name, endpoint->port, registry->name);
    }
    return claim->outcome == 0 ? WALK_ON : WALK_STOP;
}

int connect_check(struct apply *a, uint64_t service_seq, const Ecs__CreateServiceRequest *spec,
                  const State__TaskDefinition *definition)
{
    scope(namespace_record_free) State__Namespace *within = NULL;
    scope(connect_free) State__Connect *connect = NULL;
    scope(text_free) char *problem = NULL;
    struct claim claim = {.a = a, .service_seq = service_seq};
    int r;

    if (!connect_is_on(spec) || !definition->spec)
        return 0;
    r = find_namespace(a, spec->service_connect_configuration->namespace_, &within);
    if (r != 0)
        return out_up(r);
    problem =
        connect_resolve(spec->service_connect_configuration, within, definition->spec, &connect);
    if (problem)
        return invalid(a, "%s", problem);
    claim.wanted = connect;
    r = table_registries_in(a->txn, within->seq, meet_registry, &claim);
    if (r < 0 || claim.outcome != 0)
        return r < 0 ? err_up(r) : claim.outcome;
    if (claim.others + connect->n_endpoints > CONNECT_ENDPOINTS_MOST)
        return invalid(a, "A namespace has at most %d endpoints of Service Connect.",
                       CONNECT_ENDPOINTS_MOST);
    return 0;
}

/* ---- revisions */

int connect_of_revision(struct apply *a, const State__ServiceRevision *revision,
                        State__Connect **out)
{
    scope(namespace_record_free) State__Namespace *within = NULL;
    scope(definition_free) State__TaskDefinition *definition = NULL;
    const Ecs__ServiceConnectConfiguration *asked;
    int r;

    if (!connect_is_on(revision->spec))
        return 0;
    asked = revision->spec->service_connect_configuration;
    r = table_namespace_asked(a->txn, asked->namespace_, &within);
    if (r == 0)
        r = table_task_definition(a->txn, revision->family, revision->revision, &definition);
    if (r == 0 && definition->spec)
        free(connect_resolve(asked, within, definition->spec, out)); /* It was checked. */
    return r < 0 ? err_up(r) : 0;
}
