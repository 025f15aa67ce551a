/* The permissions that CloudWatch Logs operations need: the ARN of the group that a request
 * names. */
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/api/logs/tables.h"
#include "server/base/err.h"

static int put_tags(struct access *access, struct access_need *need, const char *group)
{
    scope(log_group_record_free) State__LogGroup *record = NULL;
    int r = table_get(access->txn, &log_group_table, key_text(group), &record);

    if (r == 0)
        ACCESS_TAGS(access, need, record);
    return r < 0 ? err_up(r) : 0;
}

int access_log_stream(struct access *access, const char *action, const char *group,
                      const char *stream)
{
    const char *arn = access_arn(access, "logs", "log-group:%s:log-stream:%s", group, stream);

    return err_up(put_tags(access, access_action(access, action, arn), group));
}

/* Tag operations use the group's ARN. As in AWS, all others use a stream ARN, even if they name no
 * stream, so policies say "log-group:NAME:*". */
static int need_group(struct access *access, const char *name)
{
    const char *stream = access_member(access, "log_stream_name");

    if (access_member(access, "resource_arn"))
        return err_up(put_tags(
            access, access_need(access, access_arn(access, "logs", "log-group:%s", name)), name));
    return err_up(access_log_stream(access, access_own_action(access), name, stream ? stream : ""));
}

int access_logs(struct access *access)
{
    static const char *const members[] = {"log_group_name", "log_group_identifier", "resource_arn"};

    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        scope(text_free) char *name = log_group_of(access_member(access, members[i]));

        if (name)
            return err_up(need_group(access, name));
    }
    return err_up(access_any(access));
}
