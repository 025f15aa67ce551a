#include "server/worker/metadata/metadata_response.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "proto/codec/json_name.h"
#include "server/base/crc32c.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_state.h"
#include "server/worker/metadata/metadata_stats.h"
#include "server/worker/network/network.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/process.h"

enum { SECRET_AT = ARN_ID_CHARS + 1, CONTAINER_AT = SECRET_AT + ARN_ID_CHARS + 1, TIME_BYTES = 40 };

/* ---- identifying the caller */

static const Supervise__Container *find_container(const Supervise__Spec *spec, const char *name,
                                                  size_t len)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        if (strlen(spec->containers[i]->name) == len &&
            memcmp(spec->containers[i]->name, name, len) == 0)
            return spec->containers[i];
    return NULL;
}

/* Compare in constant time. */
static bool is_secret(const char *secret, const char *given)
{
    unsigned difference = 0;

    if (strlen(secret) != ARN_ID_CHARS)
        return false;
    for (size_t i = 0; i < ARN_ID_CHARS; i++)
        difference |= (unsigned char)secret[i] ^ (unsigned char)given[i];
    return difference == 0;
}

bool metadata_caller_find(const char *dir, const char *text, size_t len,
                          struct metadata_caller *out)
{
    scope(text_free) char *id =
        mem_format("%.*s", (int)(len < ARN_ID_CHARS ? len : ARN_ID_CHARS), text);
    struct metadata_caller caller = {0};

    if (len <= CONTAINER_AT || !id_is_valid(id) || text[SECRET_AT - 1] != '-' ||
        text[CONTAINER_AT - 1] != '-')
        return false;
    caller.path = task_dir_path(dir, id);
    if (task_dir_read_spec(caller.path, &caller.spec) == 0 &&
        is_secret(caller.spec->secret, text + SECRET_AT))
        caller.container = find_container(caller.spec, text + CONTAINER_AT, len - CONTAINER_AT);
    if (!caller.container) {
        metadata_caller_fini(&caller);
        return false;
    }
    task_dir_read_prepared(caller.path, &caller.prepared);
    *out = caller;
    return true;
}

void metadata_caller_fini(struct metadata_caller *caller)
{
    if (caller->spec)
        supervise__spec__free_unpacked(caller->spec, NULL);
    if (caller->prepared)
        supervise__prepared__free_unpacked(caller->prepared, NULL);
    free(caller->path);
    *caller = (struct metadata_caller){0};
}

/* ---- parts */

char *metadata_container_id(const Supervise__Spec *spec, const char *container)
{
    return mem_format("%s-%010u", spec->task_id, crc32c(0, container, strlen(container)));
}

static void set_text(json_t *object, const char *key, const char *text)
{
    if (text && *text)
        json_object_set_new(object, key, json_string(text));
}

static void set_time(json_t *object, const char *key, uint64_t ms)
{
    time_t s = (time_t)(ms / 1000);
    char text[TIME_BYTES];
    struct tm utc;
    size_t len;

    if (ms == 0)
        return;
    gmtime_r(&s, &utc);
    len = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &utc);
    snprintf(text + len, sizeof text - len, ".%03uZ", (unsigned)(ms % 1000));
    json_object_set_new(object, key, json_string(text));
}

static uint64_t created_ms(const char *path)
{
    scope(text_free) char *spec = mem_format("%s/spec", path);
    struct stat st;

    return stat(spec, &st) == 0
               ? (uint64_t)st.st_mtim.tv_sec * 1000 + (uint64_t)st.st_mtim.tv_nsec / 1000000
               : 0;
}

static const State__Container *reported(const Command__TaskReport *report, const char *name)
{
    for (size_t i = 0; report && i < report->n_containers; i++)
        if (strcmp(report->containers[i]->name, name) == 0)
            return report->containers[i];
    return NULL;
}

static const char *status_name(State__TaskState state)
{
    const char *name = task_state_name(state);

    return name ? name : "PENDING";
}

/* The agent stops a task as soon as that is desired, so the desired status follows from the
 * state. */
static const char *desired_name(const Command__TaskReport *report)
{
    return report && report->state >= STATE__TASK_STATE__TASK_STOPPING ? "STOPPED" : "RUNNING";
}

static json_t *labels_of(const Supervise__Spec *spec, const Supervise__Container *container)
{
    const Worker__Assignment *task = spec->assignment;
    json_t *out = json_object();
    char revision[16];

    snprintf(revision, sizeof revision, "%u", task->revision);
    for (size_t i = 0; container->definition && i < container->definition->n_docker_labels; i++)
        set_text(out, container->definition->docker_labels[i]->key,
                 container->definition->docker_labels[i]->value);
    set_text(out, "com.amazonaws.ecs.cluster", task->cluster);
    set_text(out, "com.amazonaws.ecs.container-name", container->name);
    set_text(out, "com.amazonaws.ecs.task-arn", task->task_arn);
    set_text(out, "com.amazonaws.ecs.task-definition-family", task->family);
    set_text(out, "com.amazonaws.ecs.task-definition-version", revision);
    return out;
}

/* Return a real container's network, which is known before the task's state is, or NULL for a plain
 * process. */
static const Supervise__ContainerNetwork *network_for(const struct metadata_caller *caller,
                                                      const Supervise__Container *container)
{
    const Supervise__Network *network = caller->prepared ? caller->prepared->network : NULL;

    return network ? network_of(network, container->name) : NULL;
}

static json_t *ports_of(State__Binding *const *bindings, size_t count)
{
    json_t *out = json_array();

    for (size_t i = 0; i < count; i++) {
        const State__Binding *binding = bindings[i];

        json_array_append_new(out, json_pack("{s:i, s:s, s:i, s:s}", "ContainerPort",
                                             (int)binding->container_port, "Protocol",
                                             binding->udp ? "udp" : "tcp", "HostPort",
                                             (int)binding->host_port, "HostIp", binding->address));
    }
    return out;
}

static const char *network_mode(const struct metadata_caller *caller)
{
    const Supervise__Network *network = caller->prepared ? caller->prepared->network : NULL;
    const ProtobufCEnumValue *mode =
        network ? protobuf_c_enum_descriptor_get_value(&ecs__network_mode__value__descriptor,
                                                       (int)network->mode)
                : NULL;

    return mode ? mode->name : "host";
}

/* In host mode, which includes plain processes, the address is the one that the container's ports
 * are bound to. */
static json_t *networks_of(const struct metadata_caller *caller,
                           const Supervise__ContainerNetwork *own, const State__Container *state)
{
    const char *mode = network_mode(caller);
    json_t *out = json_object();
    const char *address = own && own->interface        ? own->interface->address
                          : strcmp(mode, "host") != 0  ? NULL
                          : state && state->n_bindings ? state->bindings[0]->address
                                                       : caller->spec->address;

    set_text(out, "NetworkMode", mode);
    json_object_set_new(out, "IPv4Addresses", address ? json_pack("[s]", address) : json_array());
    if (own && own->interface && *own->interface->ipv6_address)
        json_object_set_new(out, "IPv6Addresses", json_pack("[s]", own->interface->ipv6_address));
    if (own && own->interface)
        set_text(out, "MACAddress", own->interface->mac);
    return json_pack("[o]", out);
}

static void set_limits(json_t *out, const Ecs__ContainerDefinition *definition)
{
    if (definition)
        json_object_set_new(
            out, "Limits",
            json_pack("{s:i, s:i}", "CPU", definition->cpu, "Memory",
                      definition->memory ? definition->memory : definition->memory_reservation));
}

static void set_log(json_t *out, const Ecs__LogConfiguration *log)
{
    json_t *options = json_object();

    if (log && log->has_log_driver)
        set_text(out, "LogDriver",
                 json_name_of_value(protobuf_c_enum_descriptor_get_value(
                     &ecs__log_driver__value__descriptor, (int)log->log_driver)));
    for (size_t i = 0; log && i < log->n_options; i++)
        set_text(options, log->options[i]->key, log->options[i]->value);
    if (json_object_size(options) > 0)
        json_object_set(out, "LogOptions", options);
    json_decref(options);
}

static void set_health(json_t *out, const State__Container *container)
{
    static const char *const names[] = {
        [STATE__HEALTH_STATE__HEALTH_UNKNOWN] = "UNKNOWN",
        [STATE__HEALTH_STATE__HEALTH_HEALTHY] = "HEALTHY",
        [STATE__HEALTH_STATE__HEALTH_UNHEALTHY] = "UNHEALTHY",
    };

    if (container && container->health != STATE__HEALTH_STATE__HEALTH_NONE &&
        container->health < sizeof names / sizeof *names)
        json_object_set_new(out, "Health", json_pack("{s:s}", "status", names[container->health]));
}

static char *container_arn(const Supervise__Spec *spec, const char *name)
{
    scope(text_free) char *arn = mem_string(spec->assignment->task_arn);
    char *kind = strstr(arn, ":task/");
    scope(text_free) char *id = metadata_container_id(spec, name);

    if (!kind)
        return mem_string("");
    *kind = '\0';
    return mem_format("%s:container/%s/%s/%s", arn, spec->assignment->cluster, spec->task_id, id);
}

/* ---- containers and tasks */

static json_t *describe_container(const struct metadata_caller *caller,
                                  const Supervise__Container *container,
                                  const Command__TaskReport *report)
{
    const Supervise__Spec *spec = caller->spec;
    const State__Container *state = reported(report, container->name);
    scope(text_free) char *id = metadata_container_id(spec, container->name);
    scope(text_free) char *arn = container_arn(spec, container->name);
    scope(text_free) char *name = mem_format("ecs-%s-%u-%s", spec->assignment->family,
                                             spec->assignment->revision, container->name);
    const Supervise__ContainerNetwork *network = network_for(caller, container);
    json_t *out = json_object();
    json_t *ports = network ? ports_of(network->bindings, network->n_bindings)
                    : state ? ports_of(state->bindings, state->n_bindings)
                            : json_array();

    set_text(out, "DockerId", id);
    set_text(out, "Name", container->name);
    set_text(out, "DockerName", name);
    set_text(out, "Image", container->definition ? container->definition->image : "");
    set_text(out, "ImageID", state ? state->image_digest : "");
    if (json_array_size(ports) > 0)
        json_object_set(out, "Ports", ports);
    json_decref(ports);
    json_object_set_new(out, "Labels", labels_of(spec, container));
    set_text(out, "DesiredStatus", desired_name(report));
    set_text(out, "KnownStatus", status_name(state ? state->state : 0));
    if (state && state->has_exit_code)
        json_object_set_new(out, "ExitCode", json_integer(state->exit_code));
    if (state && state->restart_count > 0)
        json_object_set_new(out, "RestartCount", json_integer(state->restart_count));
    set_limits(out, container->definition);
    set_time(out, "CreatedAt", created_ms(caller->path));
    set_time(out, "StartedAt", state ? metadata_started_ms(state->runtime_id) : 0);
    set_text(out, "Type", "NORMAL");
    set_log(out, container->definition ? container->definition->log_configuration : NULL);
    set_health(out, state);
    set_text(out, "ContainerARN", arn);
    json_object_set_new(out, "Networks", networks_of(caller, network, state));
    return out;
}

/* Set the task's vCPUs and MiB, from the override or else the definition. */
static void set_task_limits(json_t *out, const Supervise__Spec *spec)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec->definition;
    const Ecs__TaskOverride *override = spec->assignment->overrides;
    const char *cpu = override && override->cpu ? override->cpu : definition->cpu;
    const char *memory = override && override->memory ? override->memory : definition->memory;
    json_t *limits = json_object();
    uint32_t size;

    if (cpu && task_cpu_parse(cpu, &size) == 0)
        json_object_set_new(limits, "CPU", json_real(size / 1024.0));
    if (memory && task_memory_parse(memory, &size) == 0)
        json_object_set_new(limits, "Memory", json_integer(size));
    if (json_object_size(limits) > 0)
        json_object_set(out, "Limits", limits);
    json_decref(limits);
}

/* The tags that the task was started with. */
static json_t *tags_of(const Worker__Assignment *task)
{
    json_t *out = json_object();

    for (size_t i = 0; i < task->n_tags; i++)
        json_object_set_new(out, task->tags[i]->key,
                            json_string(task->tags[i]->value ? task->tags[i]->value : ""));
    return out;
}

static json_t *describe_task(const struct metadata_caller *caller,
                             const Command__TaskReport *report)
{
    const Supervise__Spec *spec = caller->spec;
    json_t *out = json_object(), *containers = json_array();
    char revision[16];

    snprintf(revision, sizeof revision, "%u", spec->assignment->revision);
    set_text(out, "Cluster", spec->assignment->cluster);
    set_text(out, "TaskARN", spec->assignment->task_arn);
    set_text(out, "Family", spec->assignment->family);
    set_text(out, "Revision", revision);
    set_text(out, "DesiredStatus", desired_name(report));
    set_text(out, "KnownStatus", status_name(report ? report->state : 0));
    if (spec->definition)
        set_task_limits(out, spec);
    set_text(out, "AvailabilityZone", spec->zone);
    if (caller->prepared) {
        set_time(out, "PullStartedAt", caller->prepared->pull_started_ms);
        set_time(out, "PullStoppedAt", caller->prepared->pull_stopped_ms);
    }
    set_text(out, "LaunchType", caller->fargate ? "FARGATE" : "EC2");
    set_text(out, "ServiceName", spec->assignment->service);
    for (size_t i = 0; i < spec->n_containers; i++)
        json_array_append_new(containers, describe_container(caller, spec->containers[i], report));
    json_object_set_new(out, "Containers", containers);
    json_object_set_new(out, "FaultInjectionEnabled", json_false());
    return out;
}

/* ---- routing */

static unsigned put(json_t *body, unsigned status, struct buffer *out)
{
    char *text = json_dumps(body, JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(6));

    buffer_append_text(out, text ? text : "null");
    free(text);
    json_decref(body);
    return status;
}

unsigned metadata_respond(const struct metadata_caller *caller, const char *subpath,
                          struct usage_cache *usages, struct buffer *out)
{
    Supervise__State *state = NULL;
    const Command__TaskReport *report =
        task_dir_read_state(caller->path, &state) == 0 ? state->report : NULL;
    json_t *body = NULL;
    unsigned status = 200;

    if (strcmp(subpath, "") == 0 || strcmp(subpath, "/") == 0)
        body = describe_container(caller, caller->container, report);
    else if (strcmp(subpath, "/task") == 0 || strcmp(subpath, "/taskWithTags") == 0)
        body = describe_task(caller, report);
    else if (strcmp(subpath, "/stats") == 0)
        body = metadata_stats(caller, usages, caller->container);
    else if (strcmp(subpath, "/task/stats") == 0)
        body = metadata_stats(caller, usages, NULL);
    if (strcmp(subpath, "/taskWithTags") == 0)
        json_object_set_new(body, "TaskTags", tags_of(caller->spec->assignment));
    if (!body) {
        body = json_string(
            "not found: the paths here are /, /task, /taskWithTags, /stats and /task/stats");
        status = 404;
    }
    if (state)
        supervise__state__free_unpacked(state, NULL);
    return put(body, status, out);
}
