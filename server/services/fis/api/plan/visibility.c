#include "server/services/fis/api/plan/visibility.h"

#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/iam/service_role.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"
#include "server/services/fis/api/names.h"
#include "server/services/rds/api/api.h"

struct viewer {
    struct txn *txn;
    const State__Settings *settings;
    struct principal *role;
    const struct resource_type *type;
};

int visibility_put_worker_tags(struct access *access, struct access_need *need, uint64_t worker_seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(access->txn, worker_seq, &worker);

    for (size_t i = 0; r == 0 && i < worker->n_tags; i++) {
        const char *value = access_text(access, "%s", text_or(worker->tags[i]->value, ""));

        access_key(access, need, access_text(access, "aws:ResourceTag/%s", worker->tags[i]->key),
                   value);
        access_key(access, need, access_text(access, "ec2:ResourceTag/%s", worker->tags[i]->key),
                   value);
    }
    return r < 0 ? err_up(r) : 0;
}

/* Require a permission on an ARN. Only ECS and RDS ARNs get condition keys. */
static int need_on(struct access *access, const char *permission, const char *arn)
{
    const char *in_ecs = arn_resource_part(arn, "ecs");
    const char *cluster = in_ecs ? strchr(in_ecs, '/') : NULL;
    struct access_need *need;

    if (db_kind_of_arn(arn))
        return err_up(access_db(access, permission, &db_instances, arn));
    need = access_action(access, permission, arn);
    if (!cluster)
        return 0;
    return err_up(access_ecs_keys(
        access, need, access_text(access, "%.*s", (int)strcspn(cluster + 1, "/"), cluster + 1)));
}

/* EC2's Describe calls take no resource. */
static int need_to_describe(struct access *access, const struct resource_type *type,
                            const struct candidate *candidate)
{
    const char *arn = arn_resource_part(candidate->arn, "ec2") ? "*" : candidate->arn;
    int r = 0;

    for (size_t i = 0; r == 0 && type->describe_permissions[i]; i++)
        r = need_on(access, type->describe_permissions[i], arn);
    return err_up(r);
}

/* Actions on a cluster or a subnet apply to its machines. */
static int need_to_act(struct access *access, const struct resource_type *type,
                       const struct candidate *candidate, const char *permission)
{
    switch (type->kind) {
    case RESOURCE_CLUSTER:
        return err_up(
            need_on(access, permission,
                    access_arn(access, "ecs", "container-instance/%s/*", candidate->name)));
    case RESOURCE_SUBNET:
        return err_up(need_on(access, permission, access_arn(access, "ec2", "instance/*")));
    case RESOURCE_TASK:
    case RESOURCE_DATABASE:
        return err_up(need_on(access, permission, candidate->arn));
    default:
        return err_up(visibility_put_worker_tags(
            access, access_action(access, permission, candidate->arn), candidate->seq));
    }
}

/* Check whether the role may perform `action` on the candidate or, if `action` is NULL, describe
 * it. */
static int role_allows(const struct viewer *viewer, const struct candidate *candidate,
                       const struct action_type *action, bool *out_allowed)
{
    struct access access = {.txn = viewer->txn, .settings = viewer->settings};
    scope(text_free) char *error = NULL;
    int r = action ? need_to_act(&access, viewer->type, candidate, action->permissions[0])
                   : need_to_describe(&access, viewer->type, candidate);

    if (r == 0 && viewer->type->kind == RESOURCE_TASK &&
        !settings_are_before(viewer->settings, LEVEL_CLOSED_DB_TASKS))
        r = access_db_task(&access, candidate->arn);
    if (r == 0) {
        error = service_role_refusal(viewer->role, &access);
        *out_allowed = !error;
    }
    access_fini(&access);
    return err_up(r);
}

static int may_see(const struct viewer *viewer, const Fis__Experiment *experiment,
                   const char *target_name, const struct candidate *candidate, bool *out)
{
    int r = role_allows(viewer, candidate, NULL, out);

    for (size_t i = 0; r == 0 && !*out && i < experiment->n_actions; i++) {
        const Fis__ExperimentAction *action = experiment->actions[i]->value;
        const struct action_type *type = action_type_named(action->action_id);

        if (type->permissions[0] && action->n_targets > 0 &&
            text_same(action->targets[0]->value, target_name))
            r = role_allows(viewer, candidate, type, out);
    }
    return err_up(r);
}

int visibility_filter(struct txn *txn, const State__Settings *settings,
                      const Fis__Experiment *experiment, const Fis__NamedTarget *target,
                      struct candidates *candidates)
{
    struct viewer viewer = {txn, settings, NULL, resource_type_named(target->value->resource_type)};
    size_t kept = 0;
    int r = service_role_find(txn, settings, experiment->role_arn, &viewer.role);

    for (size_t i = 0; r == 0 && i < candidates->count; i++) {
        struct candidate held = candidates->items[i];
        bool is_visible = false;

        r = may_see(&viewer, experiment, target->name, &held, &is_visible);
        if (is_visible) {
            candidates->items[i] = candidates->items[kept];
            candidates->items[kept++] = held;
        }
    }
    principal_free(viewer.role);
    candidates_truncate(candidates, kept);
    return r < 0 ? err_up(r) : 0;
}
