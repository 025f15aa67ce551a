/* TagResource, UntagResource. */
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/tagged.h"
#include "server/api/ecs/service/exclusive.h"
#include "server/api/ecs/service/tag_rules.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/task_tags.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"
#include "server/model/task/service_tags.h"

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
    int r;

    if (arn_parse_resource(arn, &resource) == ARN_MALFORMED)
        return invalid(a, "Invalid arn syntax");
    if ((resource.kind == ARN_CAPACITY_PROVIDER || resource.kind == ARN_TASK_SET) &&
        apply_is_before(a, LEVEL_PROVIDER_AND_SET_TAGS))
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

static int put_record(struct txn *txn, const struct tagged *tagged)
{
    switch (tagged->kind) {
    case ARN_CLUSTER:
        return err_up(table_put_cluster(txn, (const State__Cluster *)tagged->record));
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
    bool needs_lease = false;
    int r = 0;

    if (tags_counted(*tagged->tag_count, *tagged->tags) > LIMIT_TAGS)
        return invalid(a, "Tags can have at most 50 items");
    if (tagged->kind == ARN_SERVICE)
        problem = service_tags_read(*tagged->tag_count, *tagged->tags, &tags);
    if (problem)
        return invalid(a, problem);
    if (tagged->kind == ARN_SERVICE)
        r = tag_rules_check_change(a, (const State__Service *)tagged->record, &needs_lease);
    if (r != 0)
        return out_up(r);
    if (tagged->seq != 0)
        apply_changed(a, kinds[tagged->kind], tagged->seq);
    r = put_record(a->txn, tagged);
    return err_up(r == 0 && needs_lease ? exclusive_redeploy(a, tagged->seq) : r);
}

static int change_tags(struct apply *a, const void *request)
{
    scope(tagged_fini) struct tagged tagged = {0};
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = find(a, field_text(request, "resource_arn"), &tagged);
    if (r != 0)
        return out_up(r);
    (void)tags_edit(tagged.holder, request, TAGS_IN_PLACE); /* store() has ECS's own limit. */
    return out_up(store(a, &tagged));
}

int apply_tag_resource(struct apply *a, const void *message)
{
    return out_up(change_tags(a, ((const Command__TagResource *)message)->request));
}

int apply_untag_resource(struct apply *a, const void *message)
{
    return out_up(change_tags(a, ((const Command__UntagResource *)message)->request));
}
