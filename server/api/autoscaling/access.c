/* IAM requirements of Application Auto Scaling operations: the scalable target and, for operations
 * that let it change a service, the caller's own permission to change that service. */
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
    const char *resource_id, *id; /* Exactly one is used; the other is NULL. */
};

static int require_if_match(void *context, const State__Scaling *scaling)
{
    const struct search *search = context;
    scope(text_free) char *arn = NULL;

    if (!text_same(scaling->resource_id, search->resource_id) &&
        !text_same(scaling->id, search->id))
        return WALK_CONTINUE;
    arn = scaling_target_arn(search->access->settings, scaling);
    ACCESS_TAGS(search->access, access_need(search->access, access_text(search->access, "%s", arn)),
                scaling);
    return WALK_STOP;
}

/* List operations name no target. Neither does creating one, because its id is not known yet. */
int access_scaling(struct access *access)
{
    const char *arn = access_member(access, "resource_arn");
    struct search search = {access, NULL, arn ? scaling_target_id(arn) : NULL};
    int r = 0;

    if (!operation_reads(access->operation))
        search.resource_id = access_member(access, "resource_id");
    if (search.id || search.resource_id)
        r = table_scalings(access->txn, 0, require_if_match, &search);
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
