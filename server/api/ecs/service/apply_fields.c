/* Changes a service's spec on updates, and restores it on rollbacks. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/cleared_fields.h"
#include "server/base/mem.h"
#include "server/base/must.h"

#define OVERLAY_POINTER(member)                                                                    \
    do {                                                                                           \
        if (from->member)                                                                          \
            to->member = from->member;                                                             \
    } while (0)
#define OVERLAY_VALUE(member)                                                                      \
    do {                                                                                           \
        if (from->has_##member) {                                                                  \
            to->has_##member = true;                                                               \
            to->member = from->member;                                                             \
        }                                                                                          \
    } while (0)
#define OVERLAY_LIST(member)                                                                       \
    do {                                                                                           \
        if (from->n_##member > 0) {                                                                \
            to->n_##member = from->n_##member;                                                     \
            to->member = from->member;                                                             \
        }                                                                                          \
    } while (0)
#define OVERLAY_CLEARED(member)                                                                    \
    do {                                                                                           \
        OVERLAY_LIST(member);                                                                      \
        if (to->n_##member > 0 && cleared_fields_is(to->n_##member, &to->member[0]->base))         \
            to->n_##member = 0;                                                                    \
    } while (0)
#define COPY_VALUE(member)                                                                         \
    do {                                                                                           \
        to->has_##member = from->has_##member;                                                     \
        to->member = from->member;                                                                 \
    } while (0)
#define COPY_LIST(member)                                                                          \
    do {                                                                                           \
        to->n_##member = from->n_##member;                                                         \
        to->member = from->member;                                                                 \
    } while (0)

struct packed {
    uint8_t *base;
    size_t len;
};

static struct packed pack(const ProtobufCMessage *message)
{
    struct packed packed = {.len = protobuf_c_message_get_packed_size(message)};

    packed.base = mem_zeroed(1, packed.len ? packed.len : 1);
    protobuf_c_message_pack(message, packed.base);
    return packed;
}

/* Return a deep copy of a spec whose members are borrowed. The caller frees the result. */
static Ecs__CreateServiceRequest *copy_of(const Ecs__CreateServiceRequest *spec)
{
    struct packed packed = pack(&spec->base);
    Ecs__CreateServiceRequest *copy =
        ecs__create_service_request__unpack(&unpacking, packed.len, packed.base);

    free(packed.base);
    must(copy); /* Cannot fail: the bytes were just packed. */
    return copy;
}

static void replace_spec(State__Service *service, const Ecs__CreateServiceRequest *spec)
{
    Ecs__CreateServiceRequest *copy = copy_of(spec);

    ecs__create_service_request__free_unpacked(service->spec, NULL);
    service->spec = copy;
}

static Ecs__CreateServiceRequest spec_of(const State__Service *service)
{
    static const Ecs__CreateServiceRequest none = ECS__CREATE_SERVICE_REQUEST__INIT;

    return service->spec ? *service->spec : none;
}

static void overlay_configuration(Ecs__DeploymentConfiguration *to,
                                  const Ecs__DeploymentConfiguration *from)
{
    OVERLAY_POINTER(deployment_circuit_breaker);
    OVERLAY_VALUE(maximum_percent);
    OVERLAY_VALUE(minimum_healthy_percent);
    OVERLAY_POINTER(alarms);
    OVERLAY_VALUE(strategy);
    OVERLAY_VALUE(bake_time_in_minutes);
    OVERLAY_LIST(lifecycle_hooks);
    OVERLAY_POINTER(linear_configuration);
    OVERLAY_POINTER(canary_configuration);
    OVERLAY_POINTER(early_success_criteria);
}

static void overlay(Ecs__CreateServiceRequest *to, const Ecs__UpdateServiceRequest *from)
{
    OVERLAY_VALUE(desired_count);
    OVERLAY_POINTER(task_definition);
    OVERLAY_CLEARED(capacity_provider_strategy);
    OVERLAY_POINTER(network_configuration);
    OVERLAY_CLEARED(placement_constraints);
    OVERLAY_CLEARED(placement_strategy);
    OVERLAY_POINTER(platform_version);
    OVERLAY_VALUE(health_check_grace_period_seconds);
    OVERLAY_VALUE(enable_execute_command);
    OVERLAY_VALUE(enable_ecs_managed_tags);
    OVERLAY_CLEARED(load_balancers);
    OVERLAY_CLEARED(volume_configurations);
    OVERLAY_VALUE(propagate_tags);
    OVERLAY_LIST(service_registries);
    OVERLAY_POINTER(service_connect_configuration);
    OVERLAY_VALUE(availability_zone_rebalancing);
}

/* Copy the members that belong to a revision, other than its task definition. Changing any of them
 * starts a rollout. */
static void copy_workload(Ecs__CreateServiceRequest *to, const Ecs__CreateServiceRequest *from)
{
    COPY_VALUE(launch_type);
    COPY_LIST(capacity_provider_strategy);
    to->platform_version = from->platform_version;
    to->network_configuration = from->network_configuration;
    COPY_LIST(load_balancers);
    COPY_LIST(volume_configurations);
    COPY_LIST(service_registries);
    to->service_connect_configuration = from->service_connect_configuration;
}

static bool workload_differs(const Ecs__CreateServiceRequest *a, const Ecs__CreateServiceRequest *b)
{
    Ecs__CreateServiceRequest of_a = ECS__CREATE_SERVICE_REQUEST__INIT, of_b = of_a;
    struct packed left, right;
    bool differs;

    copy_workload(&of_a, a);
    copy_workload(&of_b, b);
    left = pack(&of_a.base);
    right = pack(&of_b.base);
    differs = left.len != right.len || memcmp(left.base, right.base, left.len) != 0;
    free(left.base);
    free(right.base);
    return differs;
}

bool spec_update_rolls_out(const State__Service *service, const Ecs__UpdateServiceRequest *request)
{
    Ecs__CreateServiceRequest before = spec_of(service), after = before;

    overlay(&after, request);
    return workload_differs(&before, &after);
}

void spec_update(State__Service *service, const Ecs__UpdateServiceRequest *request)
{
    Ecs__DeploymentConfiguration configuration = ECS__DEPLOYMENT_CONFIGURATION__INIT;
    Ecs__CreateServiceRequest merged = spec_of(service);

    overlay(&merged, request);
    if (request->deployment_configuration) {
        if (merged.deployment_configuration)
            configuration = *merged.deployment_configuration;
        overlay_configuration(&configuration, request->deployment_configuration);
        merged.deployment_configuration = &configuration;
    }
    replace_spec(service, &merged);
}

void spec_deploy(State__Service *service, const Ecs__UpdateServiceRequest *request)
{
    Ecs__DeploymentConfiguration configuration = *request->deployment_configuration;
    Ecs__CreateServiceRequest merged = spec_of(service);
    const Ecs__DeploymentConfiguration *before = merged.deployment_configuration;

    overlay(&merged, request);
    if (before && before->has_maximum_percent) {
        configuration.has_maximum_percent = true;
        configuration.maximum_percent = before->maximum_percent;
    }
    if (before && before->has_minimum_healthy_percent) {
        configuration.has_minimum_healthy_percent = true;
        configuration.minimum_healthy_percent = before->minimum_healthy_percent;
    }
    merged.deployment_configuration = &configuration;
    replace_spec(service, &merged);
}

void spec_restore(State__Service *service, const State__ServiceRevision *revision)
{
    Ecs__CreateServiceRequest merged = spec_of(service);

    if (!revision->spec)
        return;
    copy_workload(&merged, revision->spec);
    merged.task_definition = revision->spec->task_definition;
    replace_spec(service, &merged);
}
