/* Consistency check: each deployment has the service deployment that it started, and each group has
 * its application. */
#include <string.h>

#include "server/api/state/deletions.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/err.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/tables.h"

static int check_deployment(struct tables_check *c, const State__CodeDeployment *record)
{
    scope(service_deployment_record_free) State__ServiceDeployment *rollout = NULL;
    const char *first = record->rolls_back_id[0] ? record->rolls_back_id : record->id;
    int r = table_service_deployment(c->txn, record->service_seq, record->deployment_seq, &rollout);

    if (r < 0)
        return err_up(r);
    if (r > 0 || strcmp(rollout->code_deployment_id, first) != 0)
        check_differs(c, "deployment %s: its service deployment does not refer back to it",
                      record->id);
    return 0;
}

static int check_groups(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &code_application_table);
    State__CodeApplication *application;
    size_t all, owned = 0;

    scan.error = txn_count(c->txn, TABLE_DEPLOYMENT_GROUP, &all);
    if (scan.error == 0)
        scan.error = deletion_count_pending(c->txn, TABLE_DEPLOYMENT_GROUP, &owned);
    while (scan_next(&scan, &application)) {
        size_t count;

        scan.error =
            table_count(c->txn, &deployment_group_table, key_under(application->id), &count);
        owned += count;
    }
    if (scan.error == 0 && owned != all)
        check_differs(c, "a deployment group has no application");
    return err_up(scan.error);
}

int check_code_deploy(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &code_deployment_table);
    State__CodeDeployment *record;

    while (scan_next(&scan, &record))
        scan.error = check_deployment(c, record);
    return err_up(scan.error < 0 ? scan.error : check_groups(c));
}
