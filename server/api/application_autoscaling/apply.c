/* ChangeScaling and ScaleService: scalable targets, their policies, and the desired count changes
 * that they cause. */
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/limits/scaling.h"
#include "server/api/application_autoscaling/api.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/application_autoscaling/targets.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/writers.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "%s", text);
}

/* ---- finding the service */

/* Find the ACTIVE service that a resource id names. Return TABLE_ABSENT if there is none. */
static int find_active(struct apply *a, const char *resource_id, struct loaded **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct scaling_resource parts;
    State__Service *service;
    uint64_t seq;
    int r = scaling_resource_parse(resource_id, &parts) ? 0 : TABLE_ABSENT;

    if (r == 0)
        r = table_cluster_by_name(a->txn, parts.cluster, &cluster);
    if (r == 0)
        r = table_service_by_name(a->txn, cluster->seq, parts.service, &service);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    seq = service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE ? service->seq : 0;
    state__service__free_unpacked(service, NULL);
    return seq > 0 ? out_up(load_service(a, seq, out)) : TABLE_ABSENT;
}

int target_find(struct apply *a, const char *resource_id, State__Scaling **out)
{
    struct loaded *service;
    int r = find_active(a, resource_id, &service);

    if (r == 0)
        r = table_get(a->txn, &scaling_table, key_number(service->seq), out);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_OBJECT_NOT_FOUND,
                            "No scalable target registered for service namespace: ecs, resource "
                            "ID: %.300s, scalable dimension: " SCALING_DIMENSION,
                            resource_id ? resource_id : "");
    return err_up(r);
}

/* ---- scaling */

static void record_activity(struct apply *a, State__Scaling *scaling, uint32_t desired,
                            const char *cause)
{
    State__ScalingActivity *activity = mem_new(State__ScalingActivity);
    size_t count = scaling->n_activities;

    state__scaling_activity__init(activity);
    activity->id = apply_uuid(a, scaling->service_seq, 1);
    activity->at_ms = a->now_ms;
    activity->desired_count = desired;
    text_set(&activity->cause, cause);
    if (count == LIMIT_SCALING_ACTIVITIES) {
        state__scaling_activity__free_unpacked(scaling->activities[0], NULL);
        memmove(scaling->activities, scaling->activities + 1,
                (count - 1) * sizeof *scaling->activities);
        scaling->n_activities--;
    }
    ADD(scaling, activities, activity);
}

/* Change the desired count like UpdateService, but without resetting the deployments' failure
 * counts. */
static void scale(struct apply *a, struct loaded *service, State__Scaling *scaling,
                  uint32_t desired, bool continues_scale_out, const char *cause)
{
    State__Service *record = service->service;

    if (desired <= record->desired_count) {
        scaling->in_ms = a->now_ms;
    } else {
        scaling->out_from = continues_scale_out ? scaling->out_from : record->desired_count;
        scaling->out_ms = a->now_ms;
    }
    record->desired_count = desired;
    if (record->spec && record->spec->has_desired_count)
        record->spec->desired_count = (int32_t)desired;
    record->steady = false;
    service->changed = true;
    record_activity(a, scaling, desired, cause);
}

static uint32_t clamp_capacity(const State__Scaling *scaling, uint32_t desired)
{
    if (desired < scaling->min_capacity)
        return scaling->min_capacity;
    return desired > scaling->max_capacity ? scaling->max_capacity : desired;
}

int apply_scale_service(struct apply *a, const void *message)
{
    const Command__ScaleService *body = message;
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    struct loaded *service;
    uint32_t desired;
    int r = table_get(a->txn, &scaling_table, key_number(body->service_seq), &scaling);

    if (r == 0)
        r = load_service(a, body->service_seq, &service);
    if (r != 0)
        return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_OBJECT_NOT_FOUND,
                                    "The service is no longer a scalable target.")
                     : err_up(r);
    if (service->service->desired_count != body->from)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "The service's desired count was changed concurrently.");
    desired = clamp_capacity(scaling, body->to);
    if (desired == body->from)
        return 0;
    scale(a, service, scaling, desired, body->goes_on, body->cause);
    return err_up(table_put(a->txn, &scaling_table, scaling));
}

/* ---- RegisterScalableTarget, DeregisterScalableTarget */

static State__Scaling *target_new(struct apply *a, const struct loaded *service,
                                  const char *resource_id)
{
    State__Scaling *scaling = mem_new(State__Scaling);

    state__scaling__init(scaling);
    scaling->service_seq = service->seq;
    text_set(&scaling->resource_id, resource_id);
    scaling->id = apply_uuid(a, service->seq, 0);
    scaling->created_ms = a->now_ms;
    return scaling;
}

/* A bound that the request omits stays unchanged. A new target needs both. */
static int set_bounds(struct apply *a, State__Scaling *scaling, bool is_new,
                      const Scaling__RegisterScalableTargetRequest *request)
{
    if (is_new && (!request->has_min_capacity || !request->has_max_capacity))
        return invalid(a, "MinCapacity and MaxCapacity are required for a new scalable target.");
    if ((request->has_min_capacity && request->min_capacity < 0) ||
        (request->has_max_capacity && request->max_capacity > (int32_t)LIMIT_DESIRED_COUNT))
        return invalid(a, "MinCapacity or MaxCapacity is out of range.");
    if (request->has_min_capacity)
        scaling->min_capacity = (uint32_t)request->min_capacity;
    if (request->has_max_capacity)
        scaling->max_capacity = (uint32_t)request->max_capacity;
    return scaling->min_capacity <= scaling->max_capacity && request->max_capacity >= 0
               ? 0
               : invalid(a, "Maximum capacity cannot be less than minimum capacity.");
}

void target_enforce_bounds(struct apply *a, struct loaded *service, State__Scaling *scaling)
{
    uint32_t desired = clamp_capacity(scaling, service->service->desired_count);
    char cause[64];

    if (desired == service->service->desired_count)
        return;
    snprintf(cause, sizeof cause, "%s capacity was set to %u",
             desired > service->service->desired_count ? "minimum" : "maximum", desired);
    scale(a, service, scaling, desired, false, cause);
}

static int respond_registered(struct apply *a, const State__Scaling *scaling)
{
    Scaling__RegisterScalableTargetResponse response =
        SCALING__REGISTER_SCALABLE_TARGET_RESPONSE__INIT;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    response.scalable_target_arn = scaling_target_arn(settings, scaling);
    apply_answer(a, &response.base);
    free(response.scalable_target_arn);
    return 0;
}

static int register_target(struct apply *a, const Scaling__RegisterScalableTargetRequest *request)
{
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    struct loaded *service;
    bool is_new = false;
    int r = find_active(a, request->resource_id, &service);

    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "ECS service doesn't exist: %.300s",
                            request->resource_id ? request->resource_id : "");
    if (r == 0 && daemon_requested(service->service->spec))
        return invalid(
            a, "A DAEMON service runs one task on each container instance and cannot be scaled.");
    if (r == 0)
        r = table_get(a->txn, &scaling_table, key_number(service->seq), &scaling);
    if (r > 0) {
        scaling = target_new(a, service, request->resource_id);
        is_new = true;
        r = 0;
    }
    if (r == 0)
        r = set_bounds(a, scaling, is_new, request);
    if (r == 0)
        r = writers_check_scaling(a, service->service, scaling->max_capacity);
    if (r == 0)
        r = tags_change(a, "TooManyTagsException", scaling, request);
    if (r != 0)
        return out_up(r);
    if (request->role_arn)
        text_set(&scaling->role_arn, request->role_arn);
    if (request->suspended_state) {
        if (scaling->suspended)
            scaling__suspended_state__free_unpacked(scaling->suspended, NULL);
        scaling->suspended =
            (Scaling__SuspendedState *)message_copy(&request->suspended_state->base);
    }
    target_enforce_bounds(a, service, scaling);
    r = respond_registered(a, scaling);
    return r < 0 ? err_up(r) : err_up(table_put(a->txn, &scaling_table, scaling));
}

/* Delete the target and the alarms that were created for its policies. */
static int delete_target(struct apply *a, const State__Scaling *scaling)
{
    int r = 0;

    for (size_t i = 0; i < scaling->n_policies && r == 0; i++)
        r = policy_drop_alarms(a, scaling, scaling->policies[i]);
    return r < 0 ? err_up(r) : err_up(table_del(a->txn, &scaling_table, scaling));
}

static int deregister_target(struct apply *a,
                             const Scaling__DeregisterScalableTargetRequest *request)
{
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    int r = target_find(a, request->resource_id, &scaling);

    return out_up(r != 0 ? r : delete_target(a, scaling));
}

int service_remove_scalable_target(struct apply *a, uint64_t service_seq)
{
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    int r = table_get(a->txn, &scaling_table, key_number(service_seq), &scaling);

    return r != 0 ? (r > 0 ? 0 : err_up(r)) : err_up(delete_target(a, scaling));
}

/* ---- TagResource, UntagResource */

static int change_tags(struct apply *a, const void *request)
{
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    int r = scaling_find_tagged(a->txn, field_text(request, "resource_arn"), &scaling,
                                &a->result->problem);

    if (r != 0)
        return r > 0 ? APPLY_REFUSED : err_up(r);
    r = tags_change(a, "TooManyTagsException", scaling, request);
    return out_up(r != 0 ? r : table_put(a->txn, &scaling_table, scaling));
}

int apply_change_scaling(struct apply *a, const void *message)
{
    const Command__ChangeScaling *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_SCALING__REQUEST_REGISTER_SCALABLE_TARGET:
        return out_up(register_target(a, body->register_scalable_target));
    case COMMAND__CHANGE_SCALING__REQUEST_DEREGISTER_SCALABLE_TARGET:
        return out_up(deregister_target(a, body->deregister_scalable_target));
    case COMMAND__CHANGE_SCALING__REQUEST_PUT_SCALING_POLICY:
        return out_up(apply_put_scaling_policy(a, body->put_scaling_policy));
    case COMMAND__CHANGE_SCALING__REQUEST_DELETE_SCALING_POLICY:
        return out_up(apply_delete_scaling_policy(a, body->delete_scaling_policy));
    case COMMAND__CHANGE_SCALING__REQUEST_TAG_RESOURCE:
        return out_up(change_tags(a, body->tag_resource));
    case COMMAND__CHANGE_SCALING__REQUEST_UNTAG_RESOURCE:
        return out_up(change_tags(a, body->untag_resource));
    case COMMAND__CHANGE_SCALING__REQUEST_PUT_SCHEDULED_ACTION:
        return out_up(apply_put_scheduled_action(a, body->put_scheduled_action));
    case COMMAND__CHANGE_SCALING__REQUEST_DELETE_SCHEDULED_ACTION:
        return out_up(apply_delete_scheduled_action(a, body->delete_scheduled_action));
    case COMMAND__CHANGE_SCALING__REQUEST_RUN_SCHEDULED_ACTION:
        return out_up(apply_run_scheduled_action(a, body->run_scheduled_action));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER,
                            "The command has an unknown request type.");
    }
}
