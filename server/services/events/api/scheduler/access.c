/* The permissions that EventBridge Scheduler operations need: the schedule or group that a request
 * names, with the group's tags, and iam:PassRole for the target's role. */
#include "proto/codec/message.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/scheduler/api.h"
#include "server/services/events/api/tables.h"
#include "server/services/events/api/targets/target.h"

static int need_with_tags(struct access *access, const char *resource, const char *group_name)
{
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    struct access_need *need = access_need(access, resource);
    int r = table_get(access->txn, &schedule_group_table, key_text(group_name), &group);

    if (r == 0)
        ACCESS_TAGS(access, need, group);
    return r < 0 ? err_up(r) : 0;
}

int access_schedule(struct access *access)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(access->request->descriptor, "target");
    const Scheduler__Target *target =
        field ? message_const_member(access->request, Scheduler__Target *, field->offset) : NULL;
    const char *group = text_or(access_member(access, "group_name"), DEFAULT_GROUP);
    scope(event_target_free) Events__Target *common = NULL;
    int r = need_with_tags(
        access,
        access_arn(access, "scheduler", "schedule/%s/%s", group, access_member(access, "name")),
        group);

    if (r < 0 || !target)
        return err_up(r);
    common = target_of_schedule(target);
    r = access_pass_role(access, target->role_arn, SCHEDULER_PRINCIPAL);
    return err_up(r < 0 ? r : access_target_task(access, common));
}

int access_schedule_group(struct access *access)
{
    const char *name = access_member(access, "name");
    char arn_name[EVENTS_NAME_CHARS + 1] = "";

    if (!name) {
        (void)events_arn_name(access_member(access, "resource_arn"), "scheduler", "schedule-group",
                              arn_name);
        name = arn_name;
    }
    return err_up(
        need_with_tags(access, access_arn(access, "scheduler", "schedule-group/%s", name), name));
}

/* Deleting a group also deletes its schedules. */
int access_delete_schedule_group(struct access *access)
{
    int r = access_schedule_group(access);

    access_action(access, "scheduler:DeleteSchedule",
                  access_arn(access, "scheduler", "schedule/%s/*", access_member(access, "name")));
    return err_up(r);
}
