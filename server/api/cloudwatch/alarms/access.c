/* IAM requirements of alarm operations: the alarms that the request names, or all alarms. */
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/cloudwatch/api.h"
#include "server/base/err.h"

static int need_alarm(struct access *access, const char *name)
{
    scope(alarm_record_free) State__Alarm *record = NULL;
    struct access_need *need =
        access_need(access, access_arn(access, "cloudwatch", "alarm:%s", name));
    int r = access_wants_tags(access) ? table_alarm(access->txn, name, &record) : TABLE_ABSENT;

    if (r == 0)
        ACCESS_TAGS(access, need, record);
    return r < 0 ? err_up(r) : 0;
}

int access_alarms(struct access *access)
{
    const char *name = access_member(access, "alarm_name");
    const char *arn = access_member(access, "resource_arn");
    char *const *names = NULL;
    size_t count = access_members(access, "alarm_names", &names);
    int r = 0;

    if (arn)
        name = alarm_name_from_arn(arn);
    if (name)
        r = need_alarm(access, name);
    for (size_t i = 0; i < count && r == 0; i++)
        r = need_alarm(access, names[i]);
    if (!access->needs)
        access_need(access, access_arn(access, "cloudwatch", "alarm:*"));
    return err_up(r);
}
