#include "server/api/state/quota.h"

#include "server/base/must.h"

int quota_check_count(struct apply *a, const struct record_table *table, size_t count)
{
    const struct quota *quota = &table->quota;

    must(quota->max > 0);
    if (count < quota->max || apply_is_before(a, LEVEL_QUOTAS))
        return 0;
    apply_problem(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                  "The limit of %zu %s has been reached. Delete one first.", quota->max,
                  quota->plural);
    text_set(&a->result->problem->name, quota->error);
    return APPLY_REFUSED;
}

int quota_check(struct apply *a, const struct record_table *table)
{
    size_t count;
    int r = txn_count(a->txn, table->id, &count);

    return out_up(r < 0 ? r : quota_check_count(a, table, count));
}
