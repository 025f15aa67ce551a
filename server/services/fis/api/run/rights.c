#include "server/services/fis/api/run/rights.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/iam/service_role.h"
#include "server/api/logs/tables.h"
#include "server/model/arn/arn.h"
#include "server/services/events/api/targets/rights.h"
#include "server/services/fis/api/plan/visibility.h"
#include "server/services/fis/api/run/experiment_log.h"
#include "server/services/rds/api/api.h"

int rights_check_trust(const struct run *run, char **out_error)
{
    scope(text_free) char *source = NULL;
    const State__Settings *settings;
    int r = apply_settings(run->a, &settings);

    if (r < 0)
        return err_up(r);
    source = fis_arn(settings, "experiment", run->shown->id);
    return err_up(role_trust_refusal_to(run->a->txn, settings, run->shown->role_arn, FIS_PRINCIPAL,
                                        source, out_error));
}

/* Check that the role has all permissions in `access`. */
static int check_role_access(const struct run *run, struct access *access, char **out_error)
{
    scope(text_free) char *error = NULL;
    struct principal *role = NULL;
    int r = rights_check_trust(run, out_error);

    if (r < 0 || *out_error)
        return err_up(r);
    r = service_role_find(access->txn, access->settings, run->shown->role_arn, &role);
    if (r != 0) /* The trust check has just found the role. */
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    error = service_role_refusal(role, access);
    principal_free(role);
    if (error)
        *out_error = mem_format(
            "The experiment's role needs more rights (aws iam put-role-policy): %s", error);
    return 0;
}

/* A step's instance ARNs are in the order of its workers, followed by those of managers. */
static int need_resource(struct access *access, const char *permission,
                         const Experiment__Step *step, size_t index)
{
    const char *in_ecs = arn_resource_part(step->arns[index], "ecs");
    const char *cluster = in_ecs ? strchr(in_ecs, '/') : NULL;
    struct access_need *need;

    if (db_kind_of_arn(step->arns[index]))
        return err_up(access_db(access, permission, &db_instances, step->arns[index]));
    if (cluster && strcmp(permission, "ssm:SendCommand") == 0) {
        /* In AWS the command goes to an agent in the task, and policies are written for that. */
        access_action(access, permission,
                      access_arn(access, "ssm", "managed-instance%s", strrchr(cluster, '/')));
        return 0;
    }
    need = access_action(access, permission, step->arns[index]);
    if (cluster)
        return err_up(access_ecs_keys(
            access, need,
            access_text(access, "%.*s", (int)strcspn(cluster + 1, "/"), cluster + 1)));
    return index < step->n_worker_seqs
               ? err_up(visibility_put_worker_tags(access, need, step->worker_seqs[index]))
               : 0;
}

int rights_check_action(const struct run *run, size_t index, char **out_error)
{
    const struct action_type *type =
        action_type_named(run->shown->actions[index]->value->action_id);
    const Experiment__Step *step = run->state->steps[index];
    struct access access = {.txn = run->a->txn};
    int r = apply_settings(run->a, &access.settings);

    for (size_t i = 0; i < step->n_arns; i++)
        for (size_t j = 0; r == 0 && type->permissions[j]; j++)
            r = need_resource(&access, type->permissions[j], step, i);
    if (r == 0)
        r = check_role_access(run, &access, out_error);
    access_fini(&access);
    return err_up(r);
}

int rights_check_log(const struct run *run, char **out_error)
{
    scope(text_free) char *name = experiment_log_group(run->shown);
    scope(log_group_record_free) State__LogGroup *group = NULL;
    struct access access = {.txn = run->a->txn};
    int r;

    if (!name)
        return 0;
    r = table_get(access.txn, &log_group_table, key_text(name), &group);
    if (r > 0)
        *out_error = mem_format("There is no log group %s: aws logs create-log-group.", name);
    if (r == 0)
        r = apply_settings(run->a, &access.settings);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    access_action(&access, "logs:CreateLogDelivery", "*");
    r = check_role_access(run, &access, out_error);
    access_fini(&access);
    return err_up(r);
}
