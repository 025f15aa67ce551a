/* Renders the operations that read schedules and their groups. */

#include "proto/codec/message.h"
#include "server/api/kit/paging.h"
#include "server/base/text.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/scheduler/api.h"
#include "server/services/events/api/tables.h"

/* ---- schedules */

/* Fill in the members that a schedule's description and its summary share. */
static void summarize(const struct render *render, const State__Schedule *schedule,
                      Scheduler__GetScheduleResponse *out)
{
    const Scheduler__CreateScheduleRequest *spec = schedule->spec;

    out->arn = schedule_arn(render->settings, spec->group_name, spec->name);
    out->name = mem_string(spec->name);
    out->group_name = mem_string(spec->group_name);
    out->state = mem_string(spec->state);
    SET_TIME(out, creation_date, schedule->created_ms);
    SET_TIME(out, last_modification_date, schedule->updated_ms);
}

int render_get_schedule(struct render *render)
{
    const Scheduler__GetScheduleRequest *request = render->request;
    Scheduler__GetScheduleResponse *response = render->response;
    scope(schedule_record_free) State__Schedule *schedule = NULL;
    Scheduler__CreateScheduleRequest *spec;
    int r = table_schedule(render->txn, text_or(request->group_name, DEFAULT_GROUP), request->name,
                           &schedule);

    if (r != 0)
        return r < 0 ? err_up(r)
                     : render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                     SCHEDULE_ABSENT, request->name);
    spec = schedule->spec;
    summarize(render, schedule, response);
    response->schedule_expression = steal(spec->schedule_expression);
    response->schedule_expression_timezone = steal(spec->schedule_expression_timezone);
    response->flexible_time_window = steal(spec->flexible_time_window);
    response->action_after_completion = steal(spec->action_after_completion);
    response->description = steal(spec->description);
    response->target = steal(spec->target);
    SET_TIME(response, start_date, spec->start_date);
    SET_TIME(response, end_date, spec->end_date);
    return 0;
}

static int add_if_matching(struct render *render, const State__Schedule *schedule)
{
    const Scheduler__ListSchedulesRequest *request = render->request;
    Scheduler__ListSchedulesResponse *response = render->response;
    const char *state = schedule->spec->state;
    Scheduler__GetScheduleResponse *summary;
    bool is_deleted;
    int r = table_schedules_are_deleted(render->txn, schedule->spec->group_name, &is_deleted);

    if (r < 0 || is_deleted ||
        !text_starts_with(schedule->spec->name, text_or(request->name_prefix, "")) ||
        !text_same(text_or(request->state, state), state))
        return err_up(r);
    summary = (void *)message_new(&scheduler__get_schedule_response__descriptor);
    summarize(render, schedule, summary);
    summary->target = (Scheduler__Target *)message_new(&scheduler__target__descriptor);
    summary->target->arn = mem_string(schedule->spec->target->arn);
    ADD(response, schedules, summary);
    return 0;
}

int render_list_schedules(struct render *render)
{
    const Scheduler__ListSchedulesRequest *request = render->request;
    Scheduler__ListSchedulesResponse *response = render->response;
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    scope(page_fini) struct page page = {0};
    State__Schedule *schedule;
    struct key prefix = {0};

    if (text_or(request->group_name, NULL)) {
        int r = render_find(render, &schedule_group_kind, request->group_name, &group);

        if (r != 0)
            return render_up(r);
        prefix = text_or(request->name_prefix, NULL)
                     ? schedule_key(group->name, request->name_prefix)
                     : schedules_prefix(group->name);
    }
    page = named_page_begin(render, &schedule_table, prefix, request->next_token,
                            request->max_results);
    while (page_visit_next(&page, response->n_schedules, &schedule))
        page.scan.error = add_if_matching(render, schedule);
    return render_up(page_end(&page, &response->next_token));
}

/* ---- groups */

static void describe_group(const struct render *render, const State__ScheduleGroup *group,
                           Scheduler__GetScheduleGroupResponse *out)
{
    out->arn = schedule_group_arn(render->settings, group->name);
    out->name = mem_string(group->name);
    out->state = mem_string("ACTIVE");
    SET_TIME(out, creation_date, group->created_ms);
    SET_TIME(out, last_modification_date, group->created_ms);
}

int render_get_schedule_group(struct render *render)
{
    const Scheduler__GetScheduleGroupRequest *request = render->request;
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    int r = render_find(render, &schedule_group_kind, request->name, &group);

    if (r == 0)
        describe_group(render, group, render->response);
    return render_up(r);
}

static void list_group(struct render *render, const State__ScheduleGroup *group)
{
    Scheduler__ListScheduleGroupsResponse *response = render->response;
    Scheduler__GetScheduleGroupResponse *summary =
        (Scheduler__GetScheduleGroupResponse *)message_new(
            &scheduler__get_schedule_group_response__descriptor);

    describe_group(render, group, summary);
    ADD(response, schedule_groups, summary);
}

/* The default group may have no record. It comes first, on the first page. */
int render_list_schedule_groups(struct render *render)
{
    const Scheduler__ListScheduleGroupsRequest *request = render->request;
    Scheduler__ListScheduleGroupsResponse *response = render->response;
    scope(page_fini) struct page page =
        named_page_begin(render, &schedule_group_table, key_text(request->name_prefix),
                         request->next_token, request->max_results);
    State__ScheduleGroup *group;

    if (!text_or(request->next_token, NULL) &&
        text_starts_with(DEFAULT_GROUP, text_or(request->name_prefix, ""))) {
        scope(schedule_group_record_free) State__ScheduleGroup *first = NULL;
        int r = render_find(render, &schedule_group_kind, DEFAULT_GROUP, &first);

        if (r != 0)
            return render_up(r);
        list_group(render, first);
    }
    page.more = response->n_schedule_groups == page.size;
    page.last = key_text(" "); /* The position of the default group sorts before all names. */
    while (page_visit_next(&page, response->n_schedule_groups, &group))
        if (!text_same(group->name, DEFAULT_GROUP))
            list_group(render, group);
    return render_up(page_end(&page, &response->next_token));
}

int render_list_tags_of_schedule_group(struct render *render)
{
    const Scheduler__ListTagsForResourceRequest *request = render->request;
    Scheduler__ListTagsForResourceResponse *response = render->response;
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    char name[EVENTS_NAME_CHARS + 1] = "";
    int r;

    (void)events_arn_name(request->resource_arn, "scheduler", "schedule-group", name);
    r = render_find(render, &schedule_group_kind, name, &group);
    if (r == 0)
        MOVE_LIST(response, tags, group, tags);
    return render_up(r);
}
