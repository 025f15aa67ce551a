/* Consistency check: each deployment has the service deployment that it started, and each group has
 * its application. */
#include <string.h>

#include "proto/base/err.h"
#include "server/api/codedeploy/api.h"
#include "server/api/codedeploy/tables.h"
#include "server/api/state/tables_check_internal.h"

static int each_deployment(void *context, const State__CodeDeployment *record)
{
    scope(service_deployment_record_free) State__ServiceDeployment *rollout = NULL;
    const char *first = record->rolls_back_id[0] ? record->rolls_back_id : record->id;
    struct tables_check *c = context;
    int r = table_service_deployment(c->txn, record->service_seq, record->deployment_seq, &rollout);

    if (r < 0)
        return err_up(r);
    return r == 0 && strcmp(rollout->code_deployment_id, first) == 0
               ? 0
               : check_differs(c, "deployment %s: its service deployment does not refer back to it",
                               record->id);
}

struct groups {
    struct tables_check *check;
    uint64_t count; /* Number of groups visited. */
};

static int each_group(void *context, const State__DeploymentGroup *record)
{
    struct groups *groups = context;

    (void)record;
    groups->count++;
    return 0;
}

static int each_application(void *context, const State__CodeApplication *record)
{
    struct groups *groups = context;

    return err_up(table_deployment_groups(groups->check->txn, record->id, "", each_group, groups));
}

int check_code_deploy(struct tables_check *c)
{
    struct groups groups = {.check = c}, all = {.check = c};
    int r = table_code_deployments(c->txn, each_deployment, c);

    if (r == 0)
        r = table_code_applications(c->txn, "", each_application, &groups);
    if (r == 0)
        r = table_deployment_groups(c->txn, "", "", each_group, &all);
    if (r == 0 && all.count != groups.count)
        r = check_differs(c, "a deployment group has no application");
    return err_up(r > 0 ? 0 : r);
}
