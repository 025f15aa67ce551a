/* PutAttributes and DeleteAttributes: custom attributes that users set on container instances. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ec2/lookup.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/apply_shared.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/attributes.h"

static int find_target(struct apply *a, uint64_t cluster_seq, const char *target,
                       struct loaded **out)
{
    int r = find_instance(a, cluster_seq, target, out);

    if (r < 0)
        return err_up(r);
    if (r > 0 || (*out)->worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_TARGET_NOT_FOUND,
                            "The specified target was not found: %s", target ? target : "");
    return 0;
}

/* Add an attribute to the result, which identifies each target by its ARN. */
static int add_to_result(struct apply *a, const State__Cluster *cluster,
                         const State__Worker *worker, const Ecs__Attribute *changed)
{
    Command__CommandResult *result = a->result;
    Ecs__Attribute *attribute;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    attribute = mem_new(Ecs__Attribute);
    ecs__attribute__init(attribute);
    attribute->name = mem_string(changed->name);
    attribute->value = mem_string(changed->value);
    attribute->target_id = arn_container_instance(settings, cluster->name, worker->id);
    result->attributes =
        mem_resize(result->attributes, result->n_attributes + 1, sizeof *result->attributes);
    result->attributes[result->n_attributes++] = attribute;
    return 0;
}

/* Return the index of the custom attribute with this name, or the index at which to append it. */
static size_t position_of(const State__Worker *worker, const char *name)
{
    size_t at = 0;

    while (at < worker->n_put_attributes && strcmp(worker->put_attributes[at]->name, name) != 0)
        at++;
    return at;
}

static void put(State__Worker *worker, const Ecs__Attribute *requested)
{
    size_t at = position_of(worker, requested->name);
    Ecs__Attribute *attribute;

    if (at == worker->n_put_attributes) {
        attribute = mem_new(Ecs__Attribute);
        ecs__attribute__init(attribute);
        attribute->name = mem_string(requested->name);
        worker->put_attributes = mem_resize(worker->put_attributes, ++worker->n_put_attributes,
                                            sizeof *worker->put_attributes);
        worker->put_attributes[at] = attribute;
    }
    free(worker->put_attributes[at]->value);
    worker->put_attributes[at]->value = mem_string(requested->value);
}

static int check_group(struct apply *a, const char *id)
{
    struct vpc_group group;
    int r = vpc_group_read(a->txn, id, &group);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                "The security group '%s' does not exist.", id)
                 : err_up(r);
}

/* This attribute names the worker's security groups. Refuse groups that would not
 * actually filter, so that nobody relies on them. */
static int check_groups(struct apply *a, const State__Worker *worker, const char *value)
{
    struct worker_groups groups;
    int r = 0;

    if (apply_is_before(a, LEVEL_ATTACHMENTS))
        return 0;
    if (!value || !worker_groups_parse(value, &groups))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The attribute " WORKER_GROUPS_ATTRIBUTE
                            " must have 1 to %u ids of this cluster's security groups, separated "
                            "by spaces or colons.",
                            LIMIT_SECURITY_GROUPS);
    if (!attribute_find(worker, SECURITY_GROUPS_ATTRIBUTE))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The worker %s cannot filter traffic, so security groups would have no "
                            "effect there: run `cais worker --check` to see what is missing.",
                            worker->name);
    for (size_t i = 0; i < groups.count && r == 0; i++)
        r = check_group(a, groups.ids[i]);
    return out_up(r);
}

static int put_one(struct apply *a, const State__Cluster *cluster, const Ecs__Attribute *requested)
{
    struct loaded *worker;
    int r;

    if (!requested->name || !attribute_name_is_valid(requested->name) ||
        attribute_is_built_in(requested->name))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Invalid attribute name.");
    r = find_target(a, cluster->seq, requested->target_id, &worker);
    if (r == 0 && strcmp(requested->name, WORKER_GROUPS_ATTRIBUTE) == 0)
        r = check_groups(a, worker->worker, requested->value);
    if (r != 0)
        return out_up(r);
    put(worker->worker, requested);
    worker->changed = true;
    if (worker->worker->n_put_attributes > LIMIT_PUT_ATTRIBUTES)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_ATTRIBUTE_LIMIT_EXCEEDED,
                            "A container instance can have at most %u custom attributes.",
                            LIMIT_PUT_ATTRIBUTES);
    return err_up(add_to_result(a, cluster, worker->worker, requested));
}

/* Delete a custom attribute. Attributes that the worker's agent reports are kept. */
static int delete_one(struct apply *a, const State__Cluster *cluster,
                      const Ecs__Attribute *requested)
{
    Ecs__Attribute *attribute;
    State__Worker *worker;
    struct loaded *loaded;
    size_t at;
    int r = find_target(a, cluster->seq, requested->target_id, &loaded);

    if (r != 0)
        return out_up(r);
    worker = loaded->worker;
    at = position_of(worker, requested->name ? requested->name : "");
    if (at == worker->n_put_attributes)
        return 0;
    attribute = worker->put_attributes[at];
    worker->n_put_attributes--;
    memmove(&worker->put_attributes[at], &worker->put_attributes[at + 1],
            (worker->n_put_attributes - at) * sizeof *worker->put_attributes);
    loaded->changed = true;
    r = add_to_result(a, cluster, worker, attribute);
    ecs__attribute__free_unpacked(attribute, NULL);
    return err_up(r);
}

int apply_put_attributes(struct apply *a, const void *message)
{
    const Command__PutAttributes *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Ecs__PutAttributesRequest *request = body->request;
    int r = find_cluster(a, request ? request->cluster : NULL, &cluster);

    for (size_t i = 0; r == 0 && request && i < request->n_attributes; i++)
        r = put_one(a, cluster, request->attributes[i]);
    return out_up(r);
}

int apply_delete_attributes(struct apply *a, const void *message)
{
    const Command__DeleteAttributes *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Ecs__DeleteAttributesRequest *request = body->request;
    int r = find_cluster(a, request ? request->cluster : NULL, &cluster);

    for (size_t i = 0; r == 0 && request && i < request->n_attributes; i++)
        r = delete_one(a, cluster, request->attributes[i]);
    return out_up(r);
}
