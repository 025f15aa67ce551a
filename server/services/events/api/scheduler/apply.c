/* ChangeSchedules: applies EventBridge Scheduler operations, and builds their responses. */
#include <errno.h>

#include "server/api/kit/tags.h"
#include "server/api/state/deletions.h"
#include "server/model/task/cluster_policies.h"
#include "server/services/events/api/delivery/backlog_write.h"
#include "server/services/events/api/delivery/timer_write.h"
#include "server/services/events/api/scheduler/api.h"
#include "server/services/events/api/targets/rights.h"

/* The work of deleting a schedule, in removed keys (state/deletions.h): it must be unpacked, and
 * has a timer and a backlog. Changing these numbers requires a new level. */
enum { SCHEDULE_WORK = 8, UNPACKED_BYTES_PER_KEY = 1024 };

enum { AWS_START_DATE_AGE_MS = 5 * 60 * 1000 };

#define refuse(a, code, ...) apply_refuse(a, COMMAND__ERROR_CODE__ERROR_##code, __VA_ARGS__)

static int check_quota(struct apply *a, enum table table, size_t limit, const char *what)
{
    size_t count;
    int r = txn_count(a->txn, table, &count);

    if (r < 0)
        return err_up(r);
    return count < limit
               ? 0
               : refuse(a, LIMIT_EXCEEDED, "The limit of %zu %s has been reached.", limit, what);
}

/* A retried request gets the original response. */
static bool is_retry(const char *token, const char *first_token)
{
    return text_or(token, NULL) && text_same(token, first_token);
}

/* ---- schedules */

static void set_default(char **member, const char *text)
{
    if (!text_or(*member, NULL))
        text_set(member, text);
}

static void fill_in_defaults(Scheduler__CreateScheduleRequest *spec)
{
    Events__RetryPolicy *policy = spec->target->retry_policy;

    set_default(&spec->group_name, DEFAULT_GROUP);
    set_default(&spec->schedule_expression_timezone, "UTC");
    set_default(&spec->state, STATE_ENABLED);
    set_default(&spec->action_after_completion, "NONE");
    if (!policy)
        policy = spec->target->retry_policy =
            (Events__RetryPolicy *)message_new(&events__retry_policy__descriptor);
    if (!policy->has_maximum_retry_attempts)
        SET(policy, maximum_retry_attempts, RETRY_ATTEMPTS);
    if (!policy->has_maximum_event_age_in_seconds)
        SET(policy, maximum_event_age_in_seconds, RETRY_AGE_S);
}

static bool has_same_times(const Scheduler__CreateScheduleRequest *one,
                           const Scheduler__CreateScheduleRequest *other)
{
    return text_same(one->state, other->state) &&
           text_same(one->schedule_expression, other->schedule_expression) &&
           text_same(one->schedule_expression_timezone, other->schedule_expression_timezone) &&
           one->start_date == other->start_date && one->end_date == other->end_date &&
           message_equals(&one->flexible_time_window->base, &other->flexible_time_window->base);
}

static int check_schedule(struct apply *a, const Scheduler__CreateScheduleRequest *spec,
                          const char *arn)
{
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    scope(text_free) char *error = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = apply_find(a, &schedule_group_kind, spec->group_name, &group);
    if (r == 0)
        r = role_trust_refusal(a->txn, settings, spec->target->role_arn, arn, &error);
    if (r != 0 || !error)
        return out_up(r);
    /* Terraform matches the first sentence, and retries to wait for a role that it has just
     * created. */
    return refuse(a, INVALID_PARAMETER,
                  "The execution role you provide must allow AWS EventBridge Scheduler to assume "
                  "the role. %s",
                  error);
}

static int new_schedule(struct apply *a, const char *group, State__Schedule **out)
{
    struct key schedules = schedules_prefix(group);
    State__Bus *bus;
    int r = deletion_check_done(a, TABLE_SCHEDULE, &schedules,
                                "schedules of a deleted group with this name");

    if (r == 0)
        r = check_quota(a, TABLE_SCHEDULE, QUOTA_SCHEDULES, "schedules");
    if (r == 0)
        r = bus_hold(a, &bus);
    if (r != 0)
        return out_up(r);
    *out = (State__Schedule *)message_new(&state__schedule__descriptor);
    (*out)->target_seq = ++bus->last_target;
    (*out)->created_ms = a->now_ms;
    return 0;
}

/* Replace a schedule's spec. Takes ownership of `spec`. If the timing is unchanged the timer is
 * kept, including a run that is due now. */
static int replace_spec(struct apply *a, State__Schedule *schedule,
                        Scheduler__CreateScheduleRequest *spec)
{
    bool keeps_timer = schedule->spec && has_same_times(schedule->spec, spec);
    int r = keeps_timer ? 0
                        : timer_reset(a, &schedule->timing, text_same(spec->state, STATE_ENABLED),
                                      spec->group_name, spec->name);

    scheduler__create_schedule_request__free_unpacked(schedule->spec, NULL);
    schedule->spec = spec;
    schedule->updated_ms = a->now_ms;
    if (r == 0)
        r = table_put(a->txn, &schedule_table, schedule);
    return err_up(r < 0 ? r : backlog_update_for_schedule(a, schedule));
}

/* Find the schedule for an update, or create it. Return APPLY_ANSWERED for a retried create. */
static int find_or_create(struct apply *a, const Scheduler__CreateScheduleRequest *spec,
                          bool creates, State__Schedule **out)
{
    int r = table_schedule(a->txn, spec->group_name, spec->name, out);

    if (r > 0)
        return creates ? out_up(new_schedule(a, spec->group_name, out))
                       : refuse(a, RESOURCE_NOT_FOUND, SCHEDULE_ABSENT, spec->name);
    if (r < 0 || !creates)
        return err_up(r);
    return is_retry(spec->client_token, (*out)->spec->client_token)
               ? APPLY_ANSWERED
               : refuse(a, CONFLICT, "Schedule %s already exists.", spec->name);
}

static int put_schedule(struct apply *a, const ProtobufCMessage *request, bool creates)
{
    scope(message_free) ProtobufCMessage *copy =
        message_copy_as(&scheduler__create_schedule_request__descriptor, request);
    Scheduler__CreateScheduleRequest *spec = (Scheduler__CreateScheduleRequest *)copy;
    Scheduler__CreateScheduleResponse response = SCHEDULER__CREATE_SCHEDULE_RESPONSE__INIT;
    scope(schedule_record_free) State__Schedule *schedule = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    if (!events_name_is_valid(spec->name) || !spec->target || !spec->target->arn ||
        !spec->flexible_time_window)
        return refuse(a, INVALID_PARAMETER, "The schedule is missing required members.");
    if (cluster_policies_of(settings).refuses_like_aws && spec->has_start_date &&
        spec->start_date < (int64_t)a->now_ms - AWS_START_DATE_AGE_MS)
        return refuse(a, INVALID_PARAMETER,
                      "The StartDate you specify cannot be earlier than 5 minutes ago.");
    fill_in_defaults(spec);
    response.schedule_arn = arn = schedule_arn(settings, spec->group_name, spec->name);
    r = check_schedule(a, spec, arn);
    if (r == 0)
        r = find_or_create(a, spec, creates, &schedule);
    if (r == 0 || r == APPLY_ANSWERED)
        apply_answer(a, &response.base);
    if (r != 0)
        return out_up(r);
    return err_up(replace_spec(a, schedule, (Scheduler__CreateScheduleRequest *)steal(copy)));
}

static int remove_schedule(struct apply *a, State__Schedule *schedule)
{
    int r = timer_stop(a, schedule->timing);

    if (r == 0)
        r = backlog_drop(a, schedule->target_seq);
    return err_up(r < 0 ? r : table_del(a->txn, &schedule_table, schedule));
}

int schedule_remove(struct apply *a, const struct key *key)
{
    scope(schedule_record_free) State__Schedule *schedule = NULL;
    int r = table_get(a->txn, &schedule_table, *key, &schedule);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    a->deletion_work +=
        SCHEDULE_WORK + state__schedule__get_packed_size(schedule) / UNPACKED_BYTES_PER_KEY;
    return err_up(remove_schedule(a, schedule));
}

static int delete_schedule(struct apply *a, const Scheduler__DeleteScheduleRequest *request)
{
    scope(schedule_record_free) State__Schedule *schedule = NULL;
    int r = table_schedule(a->txn, text_or(request->group_name, DEFAULT_GROUP), request->name,
                           &schedule);

    if (r > 0)
        return refuse(a, RESOURCE_NOT_FOUND, SCHEDULE_ABSENT, text_or(request->name, ""));
    return err_up(r < 0 ? r : remove_schedule(a, schedule));
}

/* ---- groups */

static int add_group(struct apply *a, const Scheduler__CreateScheduleGroupRequest *request)
{
    scope(schedule_group_record_free) State__ScheduleGroup *group =
        (State__ScheduleGroup *)message_new(&state__schedule_group__descriptor);
    int r = check_quota(a, TABLE_SCHEDULE_GROUP, QUOTA_SCHEDULE_GROUPS, "schedule groups");

    text_set(&group->name, request->name);
    text_set(&group->client_token, request->client_token);
    group->created_ms = a->now_ms;
    if (r == 0)
        r = tags_change(a, NULL, group, request);
    return r != 0 ? out_up(r) : err_up(table_put(a->txn, &schedule_group_table, group));
}

static int create_group(struct apply *a, const Scheduler__CreateScheduleGroupRequest *request)
{
    Scheduler__CreateScheduleGroupResponse response =
        SCHEDULER__CREATE_SCHEDULE_GROUP_RESPONSE__INIT;
    scope(schedule_group_record_free) State__ScheduleGroup *existing = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = schedule_group_kind.find(a->txn, request->name, &existing);
    if (r < 0)
        return err_up(r);
    if (!events_name_is_valid(request->name))
        return refuse(a, INVALID_PARAMETER, "The group name is missing or invalid.");
    if (existing && !is_retry(request->client_token, existing->client_token))
        return refuse(a, CONFLICT, "Schedule group %s already exists.", request->name);
    r = existing ? 0 : add_group(a, request);
    if (r != 0)
        return out_up(r);
    response.schedule_group_arn = arn = schedule_group_arn(settings, request->name);
    apply_answer(a, &response.base);
    return 0;
}

static int delete_group(struct apply *a, const char *name)
{
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    struct key schedules = schedules_prefix(name);
    int r = text_same(name, DEFAULT_GROUP)
                ? refuse(a, INVALID_PARAMETER, "The schedule group default cannot be deleted.")
                : apply_find(a, &schedule_group_kind, name, &group);

    if (r != 0)
        return out_up(r);
    r = deletion_begin(a, TABLE_SCHEDULE, &schedules);
    return err_up(r < 0 ? r : table_del(a->txn, &schedule_group_table, group));
}

static int change_tags(struct apply *a, const ProtobufCMessage *request)
{
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    char name[EVENTS_NAME_CHARS + 1];
    bool is_group =
        events_arn_name(field_text(request, "resource_arn"), "scheduler", "schedule-group", name);
    int r = apply_find(a, &schedule_group_kind, is_group ? name : NULL, &group);

    if (r == 0)
        r = tags_change(a, schedule_group_kind.too_many_tags, group, request);
    return r != 0 ? out_up(r) : err_up(table_put(a->txn, &schedule_group_table, group));
}

int apply_change_schedules(struct apply *a, const void *message)
{
    const Command__ChangeSchedules *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_SCHEDULES__REQUEST_CREATE_SCHEDULE:
        return out_up(put_schedule(a, &body->create_schedule->base, true));
    case COMMAND__CHANGE_SCHEDULES__REQUEST_UPDATE_SCHEDULE:
        return out_up(put_schedule(a, &body->update_schedule->base, false));
    case COMMAND__CHANGE_SCHEDULES__REQUEST_DELETE_SCHEDULE:
        return out_up(delete_schedule(a, body->delete_schedule));
    case COMMAND__CHANGE_SCHEDULES__REQUEST_CREATE_SCHEDULE_GROUP:
        return out_up(create_group(a, body->create_schedule_group));
    case COMMAND__CHANGE_SCHEDULES__REQUEST_DELETE_SCHEDULE_GROUP:
        return out_up(delete_group(a, body->delete_schedule_group->name));
    case COMMAND__CHANGE_SCHEDULES__REQUEST_TAG_RESOURCE:
        return out_up(change_tags(a, &body->tag_resource->base));
    case COMMAND__CHANGE_SCHEDULES__REQUEST_UNTAG_RESOURCE:
        return out_up(change_tags(a, &body->untag_resource->base));
    default:
        return refuse(a, SERVER, "The change has no known body.");
    }
}
