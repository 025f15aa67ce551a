#include "server/api/fis/plan/sight.h"

#include <string.h>

#include "proto/arn/arn.h"
#include "server/api/ecs/api.h"
#include "server/api/iam/service_role.h"

/* EC2's calls that describe take no resource. */
static int need_to_see(struct access *access, const char *permission, const char *arn)
{
    const char *in_ecs = arn_behind(arn, "ecs");
    const char *cluster = in_ecs ? strchr(in_ecs, '/') : NULL;
    struct access_need *need = access_action(access, permission, cluster ? arn : "*");

    if (!cluster)
        return 0;
    return err_up(access_ecs_keys(
        access, need, access_text(access, "%.*s", (int)strcspn(cluster + 1, "/"), cluster + 1)));
}

static int may_see(struct access access, const struct principal *role,
                   const struct resource_type *type, const char *arn, bool *out)
{
    scope(text_free) char *why = NULL;
    int r = 0;

    for (size_t i = 0; r == 0 && type->seen_by[i]; i++)
        r = need_to_see(&access, type->seen_by[i], arn);
    if (r == 0) {
        why = service_role_refusal(role, &access);
        *out = !why;
    }
    access_fini(&access);
    return err_up(r);
}

int sight_narrow(struct txn *txn, const State__Settings *settings, const char *role_arn,
                 const struct resource_type *type, struct candidates *candidates)
{
    struct principal *role = NULL;
    size_t kept = 0;
    int r = service_role_find(txn, settings, role_arn, &role);

    for (size_t i = 0; r == 0 && i < candidates->count; i++) {
        struct candidate held = candidates->items[i];
        bool is_seen = false;

        r = may_see((struct access){.txn = txn, .settings = settings}, role, type, held.arn,
                    &is_seen);
        if (is_seen) {
            candidates->items[i] = candidates->items[kept];
            candidates->items[kept++] = held;
        }
    }
    principal_free(role);
    candidates_cut(candidates, kept);
    return r < 0 ? err_up(r) : 0;
}
