/* TagResource, UntagResource. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/limits/ecs.h"
#include "proto/task/service_tags.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/tagged.h"
#include "server/api/ecs/service/tag_rules.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/task_tags.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"

enum { LEVEL_PROVIDER_AND_SET_TAGS = 3 };

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

static int find(struct apply *a, const char *arn, struct tagged *out)
{
    static const char *const names[ARN_KINDS] = {
        [ARN_TASK_DEFINITION] = "task definition",
        [ARN_CAPACITY_PROVIDER] = "capacity provider",
        [ARN_TASK_SET] = "task set",
        [ARN_SERVICE] = "service",
        [ARN_TASK] = "task",
        [ARN_CONTAINER_INSTANCE] = "container instance",
    };
    scope(arn_resource_fini) struct arn_resource resource = {0};
    uint32_t level;
    int r = apply_level(a, &level);

    if (r < 0)
        return err_up(r);
    if (arn_parse_resource(arn, &resource) == ARN_MALFORMED)
        return invalid(a, "Invalid arn syntax");
    if ((resource.kind == ARN_CAPACITY_PROVIDER || resource.kind == ARN_TASK_SET) &&
        level < LEVEL_PROVIDER_AND_SET_TAGS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Tagging a %s requires cluster level %d.", names[resource.kind],
                            LEVEL_PROVIDER_AND_SET_TAGS);
    r = tagged_find(a->txn, &resource, out);
    if (r > 0 && resource.kind == ARN_CLUSTER)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND, "Cluster not found.");
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "The specified %s was not found.", names[resource.kind]);
    return err_up(r);
}

/* ---- editing a record's tags, which the record owns */

/* An unvalidated request may have tags without a key. */
static bool has_key(const Ecs__Tag *tag, const char *key)
{
    return tag->key && strcmp(tag->key, key) == 0;
}

static size_t position(const struct tagged *tagged, const char *key)
{
    size_t at = 0;

    while (at < *tagged->tag_count && !has_key((*tagged->tags)[at], key))
        at++;
    return at;
}

static void put_tag(struct tagged *tagged, const Ecs__Tag *tag)
{
    size_t at = position(tagged, tag->key);
    Ecs__Tag *copy = mem_new(Ecs__Tag);

    ecs__tag__init(copy);
    copy->key = mem_string(tag->key);
    copy->value = tag->value ? mem_string(tag->value) : NULL;
    if (at < *tagged->tag_count) {
        ecs__tag__free_unpacked((*tagged->tags)[at], NULL);
    } else {
        *tagged->tags = mem_resize(*tagged->tags, at + 1, sizeof **tagged->tags);
        ++*tagged->tag_count;
    }
    (*tagged->tags)[at] = copy;
}

static void drop_tag(struct tagged *tagged, const char *key)
{
    size_t at = position(tagged, key);

    if (at == *tagged->tag_count)
        return;
    ecs__tag__free_unpacked((*tagged->tags)[at], NULL);
    --*tagged->tag_count;
    memmove(*tagged->tags + at, *tagged->tags + at + 1,
            (*tagged->tag_count - at) * sizeof **tagged->tags);
}

/* ---- storing the record */

static int put_record(struct txn *txn, const struct tagged *tagged)
{
    switch (tagged->kind) {
    case ARN_CLUSTER:
        return err_up(table_put(txn, &cluster_table, (const State__Cluster *)tagged->record));
    case ARN_TASK_DEFINITION:
        return err_up(
            table_put_task_definition(txn, (const State__TaskDefinition *)tagged->record));
    case ARN_CAPACITY_PROVIDER:
        return err_up(table_put(txn, &capacity_provider_table, tagged->record));
    case ARN_TASK_SET:
        return err_up(table_put(txn, &service_revision_table, tagged->record));
    case ARN_SERVICE:
        return err_up(table_put_service(txn, (const State__Service *)tagged->record));
    case ARN_TASK:
        return err_up(table_put_task(txn, (const State__Task *)tagged->record));
    case ARN_CONTAINER_INSTANCE:
    default:
        return err_up(table_put_worker(txn, (const State__Worker *)tagged->record));
    }
}

static int store(struct apply *a, const struct tagged *tagged)
{
    static const enum change_kind kinds[ARN_KINDS] = {
        [ARN_CLUSTER] = CHANGE_CLUSTER,
        [ARN_SERVICE] = CHANGE_SERVICE,
        [ARN_TASK] = CHANGE_TASK,
        [ARN_CONTAINER_INSTANCE] = CHANGE_WORKER,
    };
    struct service_tags tags;
    const char *problem = NULL;
    int r = 0;

    if (tags_counted(*tagged->tag_count, *tagged->tags) > LIMIT_TAGS)
        return invalid(a, "Tags can have at most 50 items");
    if (tagged->kind == ARN_SERVICE)
        problem = service_tags_read(*tagged->tag_count, *tagged->tags, &tags);
    if (problem)
        return invalid(a, problem);
    if (tagged->kind == ARN_SERVICE)
        r = tag_rules_check_change(a, (const State__Service *)tagged->record);
    if (r != 0)
        return out_up(r);
    if (tagged->seq != 0)
        apply_changed(a, kinds[tagged->kind], tagged->seq);
    return err_up(put_record(a->txn, tagged));
}

int apply_tag_resource(struct apply *a, const void *message)
{
    const Command__TagResource *body = message;
    scope(tagged_fini) struct tagged tagged = {0};
    int r;

    if (!body->request)
        return invalid(a, "The request is missing.");
    r = find(a, body->request->resource_arn, &tagged);
    if (r != 0)
        return out_up(r);
    for (size_t i = 0; i < body->request->n_tags; i++)
        if (body->request->tags[i]->key)
            put_tag(&tagged, body->request->tags[i]);
    return out_up(store(a, &tagged));
}

int apply_untag_resource(struct apply *a, const void *message)
{
    const Command__UntagResource *body = message;
    scope(tagged_fini) struct tagged tagged = {0};
    int r;

    if (!body->request)
        return invalid(a, "The request is missing.");
    r = find(a, body->request->resource_arn, &tagged);
    if (r != 0)
        return out_up(r);
    for (size_t i = 0; i < body->request->n_tag_keys; i++)
        drop_tag(&tagged, body->request->tag_keys[i]);
    return out_up(store(a, &tagged));
}
