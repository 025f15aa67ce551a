#include "server/api/logs/access_logs.h"

#include "server/base/text.h"
#include "server/migrations/state/levels.h"

struct scan access_logs_scan(struct txn *txn, const char *bucket)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    struct scan scan =
        scan_prefix(txn, &log_group_table, key_with_text(key_text(ACCESS_LOG_GROUPS), bucket));
    int r = table_settings(txn, &settings);

    scan.error = r < 0 ? r : 0;
    scan.done |= r != 0 || settings_are_before(settings, LEVEL_BUCKET_OWNS_LOGS);
    return scan;
}

const State__LogGroup *access_logs_next(struct scan *scan, const char *bucket)
{
    const State__LogGroup *group;

    while (scan_next(scan, &group))
        for (size_t i = 0; i < group->n_tags; i++)
            if (text_equals(group->tags[i]->key, ACCESS_LOG_BUCKET_TAG) &&
                text_equals(group->tags[i]->value, bucket))
                return group;
    return NULL;
}
