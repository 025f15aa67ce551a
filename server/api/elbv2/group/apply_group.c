/* Applies changes to target groups, except to their targets. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/group/health_check.h"

static int refuse(struct apply *a, const char *error)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "%s", error);
}

static int check_quota(struct apply *a)
{
    size_t count = 0;
    int r = txn_count(a->txn, TABLE_TARGET_GROUP, &count);

    if (r < 0)
        return err_up(r);
    return count < TARGET_GROUPS_MAX
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                              "The limit of %d target groups has been reached.", TARGET_GROUPS_MAX);
}

/* Handle an existing target group with this name. Identical settings succeed, because the request
 * may be a retry after a lost response. */
static int check_duplicate(struct apply *a, const State__TargetGroup *existing,
                           const ProtobufCMessage *spec)
{
    return message_equals(&existing->spec->base, spec)
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DUPLICATE_TARGET_GROUP,
                              "A target group with the same name '%s' exists, but with different "
                              "settings",
                              existing->spec->name);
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
    scope(target_group_record_free) State__TargetGroup *existing = NULL;
    const Elbv2__ModifyTargetGroupRequest requested = health_check_of(request);
    const char *error;
    int r;

    state__target_group__init(record);
    r = check_request(a, id, request);
    if (r != 0)
        return out_up(r);
    record->spec = (Elbv2__CreateTargetGroupRequest *)message_copy(&request->base);
    target_group_set_defaults(record->spec);
    error = target_group_conflict(record->spec, &requested);
    if (error)
        return refuse(a, error);
    r = table_target_group_by_name(a->txn, request->name, &existing);
    if (r <= 0)
        return r < 0 ? err_up(r) : out_up(check_duplicate(a, existing, &record->spec->base));
    r = target_group_check_vpc(a, record);
    if (r == 0)
        r = check_quota(a);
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
    const char *error;
    int r = find_target_group(a, request->target_group_arn, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    health_check_change(record->spec, request);
    target_group_set_defaults(record->spec);
    error = target_group_conflict(record->spec, request);
    return error ? refuse(a, error) : err_up(table_put_target_group(a->txn, record));
}

/* Deleting a group that does not exist succeeds. Terraform matches the wording of the "in use"
 * refusal and retries. */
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
