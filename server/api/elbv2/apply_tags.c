/* Applies tag changes. Every record type stores its tags in its spec. */
#include "server/api/elbv2/apply.h"
#include "server/api/kit/tags.h"

/* AddTags or RemoveTags. A dry run comes first, because a command is refused as a whole. */
struct tagging {
    bool store;
    const void *request;
};

static int retag_balancer(struct apply *a, const char *arn, const struct tagging *tagging)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = find_load_balancer(a, arn, &record);

    if (r == 0)
        r = tags_change(a, "TooManyTags", record->spec, tagging->request);
    return r != 0 || !tagging->store ? out_up(r) : err_up(table_put_load_balancer(a->txn, record));
}

static int retag_group(struct apply *a, const char *arn, const struct tagging *tagging)
{
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    int r = find_target_group(a, arn, &record);

    if (r == 0)
        r = tags_change(a, "TooManyTags", record->spec, tagging->request);
    return r != 0 || !tagging->store ? out_up(r) : err_up(table_put_target_group(a->txn, record));
}

static int retag_listener(struct apply *a, const char *arn, const struct tagging *tagging)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    int r = find_listener(a, arn, &balancer, &record);

    if (r == 0)
        r = tags_change(a, "TooManyTags", record->spec, tagging->request);
    return r != 0 || !tagging->store ? out_up(r)
                                     : err_up(table_put(a->txn, &listener_table, record));
}

static int retag_rule(struct apply *a, const char *arn, const struct tagging *tagging)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    size_t at;
    int r = find_rule(a, arn, &balancer, &record, &at);

    if (r == 0)
        r = tags_change(a, "TooManyTags", record->rules[at]->spec, tagging->request);
    return r != 0 || !tagging->store ? out_up(r)
                                     : err_up(table_put(a->txn, &listener_table, record));
}

static int retag_each(struct apply *a, size_t count, char *const *arns,
                      const struct tagging *tagging)
{
    int r = 0;

    for (size_t i = 0; i < count && r == 0; i++)
        switch (balancing_arn_parse(arns[i]).kind) {
        case BALANCING_GROUP:
            r = retag_group(a, arns[i], tagging);
            break;
        case BALANCING_LISTENER:
            r = retag_listener(a, arns[i], tagging);
            break;
        case BALANCING_RULE:
            r = retag_rule(a, arns[i], tagging);
            break;
        default:
            r = retag_balancer(a, arns[i], tagging);
        }
    return out_up(r);
}

static int change(struct apply *a, size_t count, char *const *arns, const void *request)
{
    struct tagging tagging = {.request = request};
    int r = retag_each(a, count, arns, &tagging);

    tagging.store = true;
    return r != 0 ? out_up(r) : out_up(retag_each(a, count, arns, &tagging));
}

int change_add_tags(struct apply *a, const char *id, const Elbv2__AddTagsRequest *request)
{
    (void)id;
    return out_up(change(a, request->n_resource_arns, request->resource_arns, request));
}

int change_remove_tags(struct apply *a, const char *id, const Elbv2__RemoveTagsRequest *request)
{
    (void)id;
    return out_up(change(a, request->n_resource_arns, request->resource_arns, request));
}
