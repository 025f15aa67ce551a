/* IAM requirements of Application Auto Scaling operations: the scalable target and, for operations
 * that let it change a service, the caller's own permission to change that service. */
#include <string.h>

#include "server/api/application_autoscaling/api.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/ecs/api.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"

/* Require access to the target that has this resource id or this id, if there is one. Either may be
 * NULL. */
static int need_target(struct access *access, const char *resource_id, const char *id)
{
    scope(scan_fini) struct scan scan = scan_all(access->txn, &scaling_table);
    const State__Scaling *scaling;

    while (scan_next(&scan, &scaling))
        if (text_same(scaling->resource_id, resource_id) || text_same(scaling->id, id)) {
            scope(text_free) char *arn = scaling_target_arn(access->settings, scaling);

            ACCESS_TAGS(access, access_need(access, access_text(access, "%s", arn)), scaling);
            break;
        }
    return err_up(scan.error);
}

/* List operations name no target. Neither does creating one, because its id is not known yet. */
int access_scaling(struct access *access)
{
    const char *arn = access_member(access, "resource_arn");
    const char *id = scaling_target_id(arn);
    const char *resource_id =
        operation_reads(access->operation) ? NULL : access_member(access, "resource_id");
    int r = id || resource_id ? need_target(access, resource_id, id) : 0;

    if (!access->needs)
        access_need(access,
                    arn ? access_own_arn(access, arn)
                        : access_arn(access, "application-autoscaling", "scalable-target/*"));
    return r < 0 ? err_up(r) : 0;
}

int access_scaling_service(struct access *access)
{
    static const char *const actions[] = {"ecs:DescribeServices", "ecs:UpdateService"};
    struct scaling_resource names;
    int r = access_scaling(access);

    if (!scaling_resource_parse(access_member(access, "resource_id"), &names))
        return err_up(r);
    for (size_t i = 0; i < sizeof actions / sizeof *actions && r == 0; i++) {
        const char *arn = access_arn(access, "ecs", "service/%s/%s", names.cluster, names.service);

        r = access_ecs_keys(access, access_action(access, actions[i], arn), names.cluster);
    }
    return err_up(r);
}
