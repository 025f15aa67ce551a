#include "server/api/iam/uses.h"

#include <stdlib.h>
#include <string.h>

static void add(struct policy_uses *uses, enum policy_use use, const char *arn)
{
    size_t *count = &uses->of[use].count;
    char ***arns = &uses->of[use].arns;

    *arns = mem_grow(*arns, *count, sizeof **arns);
    (*arns)[(*count)++] = mem_string(arn);
}

static int compare_ignoring_case(const void *one, const void *other)
{
    return strcasecmp(*(char *const *)one, *(char *const *)other);
}

int policy_uses_read(struct txn *txn, struct policy_uses *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &identity_table);
    const State__Identity *record;

    while (scan_next(&scan, &record) && !is_former_role(record)) {
        for (size_t i = 0; i < record->n_attached_policies; i++)
            add(out, USE_ATTACHED, record->attached_policies[i]);
        if (*record->boundary)
            add(out, USE_BOUNDARY, record->boundary);
    }
    for (int use = 0; use < USE_COUNT; use++)
        if (out->of[use].count > 0)
            qsort(out->of[use].arns, out->of[use].count, sizeof(char *), compare_ignoring_case);
    return err_up(scan.error);
}

void policy_uses_fini(struct policy_uses *uses)
{
    for (int use = 0; use < USE_COUNT; use++) {
        for (size_t i = 0; i < uses->of[use].count; i++)
            free(uses->of[use].arns[i]);
        free(uses->of[use].arns);
    }
    *uses = (struct policy_uses){0};
}

/* Return the number of ARNs that sort before `arn`, including equal ones if `include_equal` is
 * set. */
static size_t rank_of(char *const *arns, size_t count, const char *arn, bool include_equal)
{
    size_t low = 0;

    while (low < count) {
        size_t middle = low + (count - low) / 2;
        int order = strcasecmp(arns[middle], arn);

        if (order < 0 || (include_equal && order == 0))
            low = middle + 1;
        else
            count = middle;
    }
    return low;
}

size_t policy_uses_count(const struct policy_uses *uses, const char *arn, enum policy_use use)
{
    char *const *arns = uses->of[use].arns;
    size_t count = uses->of[use].count;

    return rank_of(arns, count, arn, true) - rank_of(arns, count, arn, false);
}

bool identity_uses(const State__Identity *record, const char *arn, enum policy_use use)
{
    if (use == USE_BOUNDARY)
        return strcasecmp(record->boundary, arn) == 0;
    for (size_t i = 0; i < record->n_attached_policies; i++)
        if (strcasecmp(record->attached_policies[i], arn) == 0)
            return true;
    return false;
}

int policy_is_used(struct txn *txn, const char *arn, bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &identity_table);
    const State__Identity *record;

    *out = false;
    while (!*out && scan_next(&scan, &record) && !is_former_role(record))
        *out = identity_uses(record, arn, USE_ATTACHED) || identity_uses(record, arn, USE_BOUNDARY);
    return err_up(scan.error);
}
