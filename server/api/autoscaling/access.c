/* What Application Auto Scaling's operations need of policies: the scalable target, and for what
 * lets it change a service the right to do that oneself. */
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/api/autoscaling/api.h"
#include "server/api/autoscaling/names.h"
#include "server/api/autoscaling/tables.h"
#include "server/api/ecs/api.h"
#include "server/api/text.h"

struct search {
    struct access *access;
    const char *resource_id, *id; /* One of them is NULL. */
};

static int need_if_meant(void *context, const State__Scaling *scaling)
{
    const struct search *search = context;
    scope(text_free) char *arn = NULL;

    if (!text_same(scaling->resource_id, search->resource_id) &&
        !text_same(scaling->id, search->id))
        return WALK_ON;
    arn = scaling_target_arn(search->access->settings, scaling);
    ACCESS_TAGS(search->access, access_need(search->access, access_text(search->access, "%s", arn)),
                scaling);
    return WALK_STOP;
}

/* Listings name no target, nor does what makes one: nobody knows its id yet. */
int access_scaling(struct access *access)
{
    const char *arn = access_member(access, "resource_arn");
    struct search search = {access, NULL, arn ? scaling_target_id(arn) : NULL};
    int r = 0;

    if (!operation_reads(access->operation))
        search.resource_id = access_member(access, "resource_id");
    if (search.id || search.resource_id)
        r = table_scalings(access->txn, 0, need_if_meant, &search);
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
