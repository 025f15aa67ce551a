#include "server/cli/compose/plan/demand.h"

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/limits/ecs.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/plan.h"
#include "server/model/task/host_access.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_requires.h"

/* Return the key that asks for a namespace of the host. */
static const char *namespace_key(const json_t *definition, const char *name)
{
    if (strcmp(name, "network") != 0)
        return name;
    return text_equals(text_at(definition, "networkMode"), "host") ? "network_mode" : "extra_hosts";
}

/* Return how a path that is written becomes a volume instead, or "". A relative path needs no
 * entry under `volumes`, and those of nested paths stay nested. */
static const char *volume_advice(struct project *project, const json_t *definition,
                                 const struct host_item *item)
{
    json_t *points = value_at(definition, "containerDefinitions.0.mountPoints");
    const json_t *point = item->volume ? array_find(points, "sourceVolume", item->volume) : NULL;

    if (!point || item->read_only)
        return "";
    return pool_format(project, "; for a new volume instead, write \"./volumes%s:%s\"", item->name,
                       text_at(point, "containerPath"));
}

static json_t *need_of_host_item(struct project *project, const json_t *definition,
                                 const struct host_item *item)
{
    static const char *const words[HOST_KINDS][2] = {
        [HOST_PATH] = {"volumes", "the path"},
        [HOST_NAMESPACE] = {NULL, "the host's namespace"},
        [HOST_DEVICE] = {"devices", "the device"},
        [HOST_CAPABILITY] = {"cap_add", "the capability"},
    };
    const char *key = words[item->kind][0];
    scope(buffer_fini) struct buffer query = {0};

    host_access_query(item, &query);
    if (query.len > LIMIT_QUERY_CHARS) /* The scheduler leaves it to the worker too. */
        return NULL;
    return pool_pack(project, "{s:s, s:s, s:s, s:s, s:s+}", "query", buffer_text(&query), "key",
                     key ? key : namespace_key(definition, item->name), "text",
                     pool_format(project, "allows %s %s%s", words[item->kind][1], item->name,
                                 volume_advice(project, definition, item)),
                     "setting", host_access_setting(item->kind), "item", item->name,
                     item->read_only ? ":ro" : "");
}

static json_t *need_of_requirement(struct project *project, const struct task_requirement *wanted)
{
    const char *query =
        pool_format(project, "attribute:%s %s%s", wanted->name, wanted->value ? "== " : "exists",
                    wanted->value ? wanted->value : "");

    if (strcmp(wanted->name, "cais.privileged") == 0)
        return pool_pack(project, "{s:s, s:s, s:s, s:s}", "query", query, "key", "privileged",
                         "text", "allows privileged containers", "setting", "privileged");
    return pool_pack(project, "{s:s, s:s+}", "query", query, "text", "has the attribute ",
                     wanted->name);
}

static void add_constraints(json_t *needs, const json_t *owner, const char *key)
{
    foreach_item (constraint, value_at(owner, "placementConstraints")) {
        const char *query = text_at(constraint, "expression");

        if (query)
            json_array_append_new(needs, json_pack("{s:s, s:s*, s:s+}", "query", query, "key", key,
                                                   "text", "matches ", query));
    }
}

static void add_architecture(struct project *project, json_t *needs, const json_t *definition)
{
    const char *given = text_at(definition, "runtimePlatform.cpuArchitecture");
    const char *name = text_equals(given, "ARM64") ? "arm64" : "x86_64";

    if (given)
        json_array_append_new(
            needs, json_pack("{s:s, s:s, s:s+}", "query",
                             pool_format(project, "attribute:ecs.cpu-architecture == %s", name),
                             "key", "platform", "text", "has the architecture ", name));
}

json_t *demand_of(struct project *project, json_t *definition, const json_t *service)
{
    json_t *needs = pool_pack(project, "[]"), *amounts;
    scope(text_free) char *text = json_dumps(plan_resolve(project, definition, NULL), JSON_COMPACT);
    scope(problem_free) Command__Problem *problem = NULL;
    scope(host_items_fini) struct host_items items = {0};
    const struct task_requirement *required[TASK_REQUIREMENTS_MAX];
    const Ecs__RegisterTaskDefinitionRequest *spec;
    ProtobufCMessage *message = NULL;
    uint32_t cpu = 0, memory = 0, gpus = 0;

    if (!text || json_parse_known(&ecs__register_task_definition_request__descriptor,
                                  text_bytes(text), &message, &problem) != 0)
        return NULL;
    spec = (const Ecs__RegisterTaskDefinitionRequest *)message;
    for (size_t i = 0, count = task_definition_requires(spec, required); i < count; i++)
        json_array_append(needs, need_of_requirement(project, required[i]));
    add_constraints(needs, definition, NULL);
    add_architecture(project, needs, definition);
    add_constraints(needs, service, "deploy");
    host_access_requests(spec, &items);
    for (size_t i = 0; i < items.count; i++)
        json_array_append(needs, need_of_host_item(project, definition, &items.items[i]));
    task_definition_needs(spec, &cpu, &memory);
    for (size_t i = 0; i < spec->n_container_definitions; i++)
        gpus += container_gpus(spec->container_definitions[i]);
    message_free(message);
    amounts = pool_pack(project, "{s:I, s:I, s:I}", "GPU", (json_int_t)gpus, "CPU", (json_int_t)cpu,
                        "MEMORY", (json_int_t)memory);
    return pool_pack(project, "{s:O, s:O}", "needs", needs, "amounts", amounts);
}
