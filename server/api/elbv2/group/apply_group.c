/* Applies changes of target groups, but for their targets. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/group/health_check.h"

static int refuse(struct apply *a, const char *obstacle)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "%s", obstacle);
}

static int check_room(struct apply *a)
{
    size_t count = 0;
    int r = txn_count(a->txn, TABLE_TARGET_GROUP, &count);

    if (r < 0)
        return err_up(r);
    return count < TARGET_GROUPS_MOST
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                              "There are %d target groups already.", TARGET_GROUPS_MOST);
}

/* There is one of this name: maybe made by this very request, whose answer was lost. */
static int meet(struct apply *a, const State__TargetGroup *known, const ProtobufCMessage *spec)
{
    return message_equals(&known->spec->base, spec)
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DUPLICATE_TARGET_GROUP,
                              "A target group with the same name '%s' exists, but with different "
                              "settings",
                              known->spec->name);
}

static int check_request(struct apply *a, const char *id,
                         const Elbv2__CreateTargetGroupRequest *request)
{
    size_t len = request->name ? strlen(request->name) : 0;

    if (len == 0 || len > BALANCING_NAME_CHARS || !request->protocol || !request->has_port)
        return refuse(a, "Name, Protocol and Port are required.");
    return out_up(check_new_id(a, id));
}

int change_create_target_group(struct apply *a, const char *id,
                               const Elbv2__CreateTargetGroupRequest *request)
{
    scope(target_group_record_free) State__TargetGroup *record = mem_new(State__TargetGroup);
    scope(target_group_record_free) State__TargetGroup *known = NULL;
    const Elbv2__ModifyTargetGroupRequest asked = health_check_of(request);
    const char *obstacle;
    int r;

    state__target_group__init(record);
    r = check_request(a, id, request);
    if (r != 0)
        return out_up(r);
    record->spec = (Elbv2__CreateTargetGroupRequest *)message_copy(&request->base);
    group_settle(record->spec);
    obstacle = group_obstacle(record->spec, &asked);
    if (obstacle)
        return refuse(a, obstacle);
    r = table_target_group_by_name(a->txn, request->name, &known);
    if (r <= 0)
        return r < 0 ? err_up(r) : out_up(meet(a, known, &record->spec->base));
    r = target_group_check_vpc(a, record);
    if (r == 0)
        r = check_room(a);
    if (r != 0)
        return out_up(r);
    record->seq = new_balancing_seq(a);
    record->id = mem_string(id);
    record->created_ms = a->now_ms;
    return err_up(table_put_target_group(a->txn, record));
}

int change_modify_target_group(struct apply *a, const char *id,
                               const Elbv2__ModifyTargetGroupRequest *request)
{
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    const char *obstacle;
    int r = find_target_group(a, request->target_group_arn, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    health_check_change(record->spec, request);
    group_settle(record->spec);
    obstacle = group_obstacle(record->spec, request);
    return obstacle ? refuse(a, obstacle) : err_up(table_put_target_group(a->txn, record));
}

/* Of one that is not there it succeeds. Terraform asks again while a group is in use, if the answer
 * has these words. */
int change_delete_target_group(struct apply *a, const char *id,
                               const Elbv2__DeleteTargetGroupRequest *request)
{
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    int r = table_target_group_by_arn(a->txn, request->target_group_arn, &record);

    (void)id;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (record->load_balancer_seq != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_IN_USE,
                            "Target group '%s' is currently in use by a listener or a rule",
                            request->target_group_arn);
    if (record->n_service_seqs > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_IN_USE,
                            "Target group '%s' is used by an ECS service",
                            request->target_group_arn);
    return err_up(table_del_target_group(a->txn, record));
}

int change_modify_target_group_attributes(struct apply *a, const char *id,
                                          const Elbv2__ModifyTargetGroupAttributesRequest *request)
{
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    int r = find_target_group(a, request->target_group_arn, &record);

    (void)id;
    if (r == 0)
        r = attributes_change(a, attributes_of_group(record->spec->protocol), "Target group",
                              request->attributes, request->n_attributes, &record->attributes,
                              &record->n_attributes);
    return r != 0 ? out_up(r) : err_up(table_put_target_group(a->txn, record));
}
