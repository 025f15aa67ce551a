#include "server/services/events/api/json/event_json.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/ecs/render_shared.h"
#include "server/base/timestamp.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"
#include "server/services/events/api/json/envelope.h"
#include "server/services/events/api/json/pattern.h"
#include "server/services/events/api/names.h"

#define ECS_SOURCE "aws.ecs"

static const char *const detail_types[EVENT_KINDS] = {
    [EVENT_TASK] = "ECS Task State Change",
    [EVENT_INSTANCE] = "ECS Container Instance State Change",
    [EVENT_SERVICE] = "ECS Service Action",
    [EVENT_DEPLOYMENT] = "ECS Deployment State Change",
};

enum event_kind event_kind_of(uint32_t type)
{
    switch (type) {
    case STATE_CHANGE_TASK:
        return EVENT_TASK;
    case STATE_CHANGE_INSTANCE:
        return EVENT_INSTANCE;
    case STATE_CHANGE_STEADY_STATE:
    case STATE_CHANGE_PLACEMENT_FAILURE:
    case STATE_CHANGE_START_IMPAIRED:
    case STATE_CHANGE_DESIRED_COUNT:
        return EVENT_SERVICE;
    case STATE_CHANGE_DEPLOYMENT_IN_PROGRESS:
    case STATE_CHANGE_DEPLOYMENT_COMPLETED:
    case STATE_CHANGE_DEPLOYMENT_FAILED:
        return EVENT_DEPLOYMENT;
    default:
        return EVENT_CUSTOM;
    }
}

uint32_t event_kinds_of_pattern(const char *text)
{
    scope(document_free) json_t *pattern = document_parse(text);
    uint32_t kinds = 1u << EVENT_CUSTOM;

    if (!pattern)
        return 0;
    for (unsigned kind = EVENT_TASK; kind < EVENT_KINDS; kind++)
        if (event_pattern_may_match(pattern, "source", ECS_SOURCE) &&
            event_pattern_may_match(pattern, "detail-type", detail_types[kind]))
            kinds |= 1u << kind;
    return kinds;
}

/* ---- details */

/* An ECS event under construction. */
struct builder {
    struct render *render;
    const State__BusEvent *event;
    const State__Cluster *cluster;
    json_t *detail; /* NULL if there is no event. */
    char *resource;
};

static void put_text(json_t *object, const char *name, const char *text)
{
    json_object_set_new(object, name, json_string(text));
}

static void put_time(json_t *object, const char *name, int64_t ms)
{
    scope(buffer_fini) struct buffer text = {0};

    timestamp_print(ms < 0 ? 0 : ms, &text);
    put_text(object, name, buffer_text(&text));
}

/* Build an event's detail: the Describe operation's output without tags, and with times as
 * strings. */
static json_t *detail_of(const ProtobufCMessage *message, uint64_t time_ms)
{
    scope(buffer_fini) struct buffer text = {0};
    json_t *detail, *value;
    const char *name;

    json_print(message, &text);
    detail = document_parse(buffer_text(&text));
    json_object_del(detail, "tags");
    json_object_foreach(detail, name, value)
    {
        if (json_is_real(value) && strcmp(name + strlen(name) - strlen("At"), "At") == 0)
            put_time(detail, name, llround(json_real_value(value) * 1000));
    }
    put_time(detail, "updatedAt", (int64_t)time_ms);
    return detail;
}

static int build_task(struct builder *builder)
{
    const State__BusEvent *event = builder->event;
    scope(task_record_free) State__Task *record = NULL;
    Ecs__Task *task;
    int r;

    if (!event->task || !event->status)
        return 0;
    record = (State__Task *)message_copy(&event->task->base);
    r = render_task_as(builder->render, builder->cluster->name, record, event->status, &task);
    if (r < 0)
        return err_up(r);
    task->connectivity = event->connected ? ECS__CONNECTIVITY__VALUE__CONNECTED
                                          : ECS__CONNECTIVITY__VALUE__DISCONNECTED;
    builder->detail = detail_of(&task->base, event->time_ms);
    builder->resource = steal(task->task_arn);
    message_free(&task->base);
    return 0;
}

/* In an event, a resource has only the value member for its type. */
static void trim_resources(const json_t *resources)
{
    json_t *resource;
    size_t i;

    json_array_foreach(resources, i, resource)
    {
        bool is_set = text_same(json_string_value(json_object_get(resource, "type")), "STRINGSET");

        json_object_del(resource, "doubleValue");
        json_object_del(resource, "longValue");
        json_object_del(resource, is_set ? "integerValue" : "stringSetValue");
    }
}

static int build_instance(struct builder *builder)
{
    const State__BusEvent *event = builder->event;
    scope(text_free) char *cluster_arn = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    Ecs__ContainerInstance *instance;
    int r;

    if (!event->worker || !event->usage || provider_is_fargate(event->worker->capacity_provider))
        return 0;
    worker = (State__Worker *)message_copy(&event->worker->base);
    r = render_instance_as(builder->render, builder->cluster, worker, event->usage, &instance);
    if (r < 0)
        return err_up(r);
    builder->detail = detail_of(&instance->base, event->time_ms);
    builder->resource = steal(instance->container_instance_arn);
    message_free(&instance->base);
    cluster_arn = arn_cluster(builder->render->settings, builder->cluster->name);
    put_text(builder->detail, "clusterArn", cluster_arn);
    trim_resources(json_object_get(builder->detail, "registeredResources"));
    trim_resources(json_object_get(builder->detail, "remainingResources"));
    return 0;
}

/* Derive ECS's reason for a placement failure from the text of the service event
 * (scheduler/service/event_text.c). The caller frees the result. */
static char *unplaced_reason(const char *text)
{
    static const struct {
        const char *phrase, *reason;
    } known[] = {
        {"has insufficient CPU", "RESOURCE:CPU"},
        {"has insufficient memory", "RESOURCE:MEMORY"},
        {"is already using a port", "RESOURCE:PORTS"},
        {"is missing an attribute", "ATTRIBUTE"},
        {"found in your cluster", "NO ACTIVE INSTANCES"},
        {"found in your capacity provider", "EMPTY CAPACITY PROVIDER"},
        {"Capacity is unavailable", "RESOURCE:FARGATE"},
    };
    const char *quoted = strstr(text, "encountered error \"");

    if (quoted) {
        quoted = strchr(quoted, '"') + 1;
        return mem_format("%.*s", (int)strcspn(quoted, "\""), quoted);
    }
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strstr(text, known[i].phrase))
            return mem_string(known[i].reason);
    return mem_string(text);
}

static void add_unplaced(struct builder *builder)
{
    static const char before[] = "(container-instance ";
    const char *text = builder->event->text, *closest = strstr(text, before);
    scope(text_free) char *reason = unplaced_reason(text), *id = NULL, *arn = NULL;

    if (closest) {
        id = mem_format("%.*s", ARN_ID_CHARS, closest + strlen(before));
        arn = arn_container_instance(builder->render->settings, builder->cluster->name, id);
        json_object_set_new(builder->detail, "containerInstanceArns", json_pack("[s]", arn));
    }
    if (*reason)
        put_text(builder->detail, "reason", reason);
}

static void add_rollout(struct builder *builder)
{
    const State__BusEvent *event = builder->event;
    scope(text_free) char *default_reason =
        mem_format("ECS deployment %s %s.", event->id,
                   event->type == STATE_CHANGE_DEPLOYMENT_COMPLETED ? "completed"
                   : event->type == STATE_CHANGE_DEPLOYMENT_FAILED  ? "failed"
                                                                    : "in progress");

    put_text(builder->detail, "deploymentId", event->id);
    put_time(builder->detail, "updatedAt", (int64_t)event->time_ms);
    put_text(builder->detail, "reason", text_or(event->text, default_reason));
}

static const char *severity_of(uint32_t type)
{
    if (type == STATE_CHANGE_PLACEMENT_FAILURE || type == STATE_CHANGE_DEPLOYMENT_FAILED)
        return "ERROR";
    return type == STATE_CHANGE_START_IMPAIRED ? "WARN" : "INFO";
}

/* Build a service action event or a deployment state change event. */
static int build_service(struct builder *builder)
{
    const State__BusEvent *event = builder->event;
    const State__Settings *settings = builder->render->settings;
    scope(text_free) char *cluster_arn = arn_cluster(settings, builder->cluster->name);
    scope(service_record_free) State__Service *service = NULL;
    int r = table_service(builder->render->txn, event->service_seq, &service);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    builder->resource = arn_service(settings, builder->cluster->name, service->name);
    builder->detail = json_pack("{s:s,s:s,s:s}", "eventType", severity_of(event->type), "eventName",
                                state_change_name((enum state_change_type)event->type),
                                "clusterArn", cluster_arn);
    if (event_kind_of(event->type) == EVENT_DEPLOYMENT) {
        add_rollout(builder);
        return 0;
    }
    if (event->type == STATE_CHANGE_PLACEMENT_FAILURE)
        add_unplaced(builder);
    put_time(builder->detail, "createdAt", (int64_t)event->time_ms);
    return 0;
}

/* ---- whole events */

/* The id depends only on fields of the state change log, so that `cais events` shows the same
 * id. */
static void ecs_event_id(const State__BusEvent *event, char out[EVENT_ID_BYTES])
{
    uint64_t state = event->status ? event->status->version : 0;
    scope(text_free) char *unique = NULL;

    if (event->worker && event->usage)
        state = 2 * (uint64_t)event->worker->status + !!event->usage->connected;
    unique = mem_format("%" PRIu64 " %u %" PRIu64 " %s %" PRIu64, event->time_ms, event->type,
                        event->service_seq, event->id, state);
    event_id_of(unique, out);
}

static void wrap(const struct builder *builder, struct event_json *out)
{
    const State__BusEvent *event = builder->event;
    scope(buffer_fini) struct buffer detail = {0};
    char id[EVENT_ID_BYTES];

    ecs_event_id(event, id);
    document_print(builder->detail, &detail);
    out->order = event_order_of(builder->resource);
    out->text = event_envelope_print(
        builder->render->settings,
        &(struct envelope){.id = id,
                           .detail_type = detail_types[event_kind_of(event->type)],
                           .source = ECS_SOURCE,
                           .time_ms = event->time_ms,
                           .resources = &builder->resource,
                           .resource_count = 1,
                           .detail = buffer_text(&detail)});
}

static void print_custom(const State__Settings *settings, const State__BusEvent *event,
                         struct event_json *out)
{
    const Events__PutEventsEntry *entry = event->entry;

    out->order = event_order_of(entry->n_resources > 0 ? entry->resources[0] : NULL);
    out->text = event_envelope_print(
        settings,
        &(struct envelope){.id = event->id,
                           .detail_type = entry->detail_type,
                           .source = entry->source,
                           .time_ms = entry->has_time ? (uint64_t)entry->time : event->time_ms,
                           .resources = entry->resources,
                           .resource_count = entry->n_resources,
                           .detail = entry->detail});
}

int event_json_print(struct render *render, const State__BusEvent *event, struct event_json *out)
{
    enum event_kind kind = event_kind_of(event->type);
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct builder builder = {.render = render, .event = event};
    int r;

    *out = (struct event_json){0};
    if (kind == EVENT_CUSTOM) {
        if (event->entry)
            print_custom(render->settings, event, out);
        return 0;
    }
    r = table_cluster(render->txn, event->cluster_seq, &cluster);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    builder.cluster = cluster;
    r = kind == EVENT_TASK       ? build_task(&builder)
        : kind == EVENT_INSTANCE ? build_instance(&builder)
                                 : build_service(&builder);
    if (r == 0 && builder.detail)
        wrap(&builder, out);
    document_free(builder.detail);
    free(builder.resource);
    return err_up(r);
}
