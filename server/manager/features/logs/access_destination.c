#include <stdlib.h>
#include <string.h>

#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/logs/access_logs.h"
#include "server/api/logs/names.h"
#include "server/api/logs/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/features/logs/destination.h"
#include "server/model/arn/arn.h"

static int refuse(struct destination *out, const char *problem)
{
    out->problem = mem_string(problem);
    out->is_final = true;
    return DESTINATION_REFUSED;
}

/* Return TABLE_ABSENT if the load balancer does not exist, or the worker is not one of its
 * nodes. */
static int find_balancer_and_node(struct txn *txn, const char *worker_id, const char *path,
                                  State__Worker **out_node, State__LoadBalancer **out_balancer)
{
    const char *slash = strchr(path, '/');
    scope(text_free) char *name =
        slash ? mem_format("%.*s", (int)strcspn(slash + 1, "/"), slash + 1) : NULL;
    scope(text_free) char *found = NULL;
    uint64_t seq;
    int r = name && name_is_valid(name) ? table_worker_seq(txn, worker_id, &seq) : TABLE_ABSENT;

    if (r == 0)
        r = table_worker(txn, seq, out_node);
    if (r == 0)
        r = table_load_balancer_by_name(txn, name, out_balancer);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    found = balancer_path(*out_balancer);
    return strcmp(found, path) == 0 && node_addresses_of(*out_node) &&
                   balancer_has_zone(*out_balancer, (*out_node)->zone)
               ? 0
               : TABLE_ABSENT;
}

static const char *attribute_of(const State__LoadBalancer *balancer, const char *key)
{
    return attribute_value(attributes_of_balancer(balancer->spec->type), balancer->attributes,
                           balancer->n_attributes, key);
}

/* Return the log group name, or NULL if no bucket is set. The caller frees the result. Lines in
 * flight still have a group after logging is disabled. */
static char *group_of(const State__LoadBalancer *balancer)
{
    const char *bucket = attribute_of(balancer, ACCESS_LOGS_BUCKET);
    const char *prefix = attribute_of(balancer, ACCESS_LOGS_PREFIX);
    char *name =
        *bucket ? mem_format(ACCESS_LOG_GROUPS "%s%s%s", bucket, *prefix ? "/" : "", prefix) : NULL;

    for (char *at = name; at && *at; at++)
        if (!log_group_name_is_valid((char[]){*at, '\0'}))
            *at = '_';
    return name;
}

int destination_of_access_log(struct txn *txn, const char *worker_id, const char *load_balancer,
                              struct destination *out)
{
    scope(worker_record_free) State__Worker *node = NULL;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(log_group_record_free) State__LogGroup *record = NULL;
    scope(text_free) char *group = NULL;
    int r = find_balancer_and_node(txn, worker_id, load_balancer, &node, &balancer);

    if (r != 0)
        return r < 0 ? err_up(r) : refuse(out, "the worker is not a node of this load balancer");
    group = group_of(balancer);
    if (!group)
        return refuse(out, "the load balancer has no " ACCESS_LOGS_BUCKET " any more");
    r = table_get(txn, &log_group_table, key_text(group), &record);
    if (r < 0)
        return err_up(r);
    if (r == TABLE_ABSENT) {
        out->problem = mem_format("the log group %s is being created", group);
        out->missing_group = steal(group);
        out->bucket = mem_string(attribute_of(balancer, ACCESS_LOGS_BUCKET));
        return DESTINATION_REFUSED;
    }
    out->group = record->id;
    out->stream = mem_format("%s/%s", load_balancer, node->id);
    if (record->n_metric_filters > 0)
        out->filtered = steal(record);
    return 0;
}
