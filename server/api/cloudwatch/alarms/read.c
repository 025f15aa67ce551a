/* Handles the read operations on alarms. */
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/base/text.h"

enum { PAGE = 50, EVENTS_PAGE = 50 }; /* Default page sizes. */

/* ---- rendering an alarm */

static void show_actions(const State__Alarm *record, State__AlarmState state, char ***out,
                         size_t *out_count)
{
    struct alarm_actions actions = alarm_actions_of(record, state);

    *out = actions.count > 0 ? mem_new_array(char *, actions.count) : NULL;
    *out_count = actions.count;
    for (size_t i = 0; i < actions.count; i++)
        (*out)[i] = mem_string(actions.arns[i]);
}

/* Fill the members common to both kinds of alarm. */
#define SHOW(render, out, record)                                                                  \
    do {                                                                                           \
        (out)->alarm_name = mem_string((record)->name);                                            \
        (out)->alarm_arn = alarm_arn((render)->settings, (record)->name);                          \
        (out)->alarm_description = mem_string(alarm_description(record));                          \
        SET((out), actions_enabled, alarm_actions_enabled(record));                                \
        SET_TIME((out), alarm_configuration_updated_timestamp, (record)->put_ms);                  \
        show_actions((record), STATE__ALARM_STATE__ALARM_OK, &(out)->ok_actions,                   \
                     &(out)->n_ok_actions);                                                        \
        show_actions((record), STATE__ALARM_STATE__ALARM_ALARM, &(out)->alarm_actions,             \
                     &(out)->n_alarm_actions);                                                     \
        show_actions((record), STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA,                        \
                     &(out)->insufficient_data_actions, &(out)->n_insufficient_data_actions);      \
        (out)->state_value = mem_string(alarm_state_name((record)->state));                        \
        (out)->state_reason = mem_string((record)->reason);                                        \
        if (*(record)->reason_data)                                                                \
            (out)->state_reason_data = mem_string((record)->reason_data);                          \
        SET_TIME((out), state_updated_timestamp, (record)->state_ms);                              \
        SET_TIME((out), state_transitioned_timestamp, (record)->state_ms);                         \
    } while (0)

/* Members that were not specified are omitted; otherwise Terraform would report a difference. */
static Cloudwatch__MetricAlarm *metric_alarm(const struct render *render,
                                             const State__Alarm *record)
{
    scope(message_free) ProtobufCMessage *copy = message_copy(&record->metric->base);
    Cloudwatch__PutMetricAlarmRequest *stored = (Cloudwatch__PutMetricAlarmRequest *)copy;
    Cloudwatch__MetricAlarm *alarm = mem_new(Cloudwatch__MetricAlarm);

    cloudwatch__metric_alarm__init(alarm);
    SHOW(render, alarm, record);
    alarm->metric_name = mem_string(stored->metric_name);
    alarm->namespace_ = mem_string(stored->namespace_);
    alarm->statistic = mem_string(stored->statistic);
    alarm->extended_statistic = mem_string(stored->extended_statistic);
    alarm->unit = mem_string(stored->unit);
    alarm->comparison_operator = mem_string(stored->comparison_operator);
    alarm->treat_missing_data = mem_string(stored->treat_missing_data);
    alarm->evaluate_low_sample_count_percentile =
        mem_string(stored->evaluate_low_sample_count_percentile);
    alarm->has_period = stored->has_period;
    alarm->period = stored->period;
    SET(alarm, evaluation_periods, stored->evaluation_periods);
    alarm->has_datapoints_to_alarm = stored->has_datapoints_to_alarm;
    alarm->datapoints_to_alarm = stored->datapoints_to_alarm;
    SET(alarm, threshold, stored->threshold);
    MOVE_LIST(alarm, dimensions, stored, dimensions);
    MOVE_LIST(alarm, metrics, stored, metrics);
    return alarm;
}

static Cloudwatch__CompositeAlarm *composite_alarm(const struct render *render,
                                                   const State__Alarm *record)
{
    Cloudwatch__CompositeAlarm *alarm = mem_new(Cloudwatch__CompositeAlarm);

    cloudwatch__composite_alarm__init(alarm);
    SHOW(render, alarm, record);
    alarm->alarm_rule = mem_string(record->composite->alarm_rule);
    return alarm;
}

/* ---- DescribeAlarms */

#define BAD_TOKEN .invalid = COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, .bad_token = "Invalid token."

/* Metric alarms come before composite alarms. A position is 'm' or 'c', then the name. */
static const struct page_format by_kind_and_name = {
    .min_len = 1, .max_len = LIMIT_NAME_CHARS + 1, BAD_TOKEN};

static bool begins_with(const char *text, const char *prefix)
{
    return !prefix || text_starts_with(text, prefix);
}

static bool has_action(const State__Alarm *alarm, const char *prefix)
{
    for (int state = STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA;
         state <= STATE__ALARM_STATE__ALARM_ALARM; state++) {
        struct alarm_actions actions = alarm_actions_of(alarm, (State__AlarmState)state);

        for (size_t i = 0; i < actions.count; i++)
            if (begins_with(actions.arns[i], prefix))
                return true;
    }
    return false;
}

static bool matches_request(const Cloudwatch__DescribeAlarmsRequest *request,
                            const State__Alarm *alarm)
{
    return (request->n_alarm_names == 0 ||
            text_in_array(alarm->name, request->alarm_names, request->n_alarm_names)) &&
           begins_with(alarm->name, request->alarm_name_prefix) &&
           (!request->state_value ||
            strcmp(request->state_value, alarm_state_name(alarm->state)) == 0) &&
           (!request->action_prefix || has_action(alarm, request->action_prefix));
}

static int list_alarms(struct page *page, bool composite, const char *after_name)
{
    struct render *render = page->render;
    Cloudwatch__DescribeAlarmsResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_alarms(render->txn, composite, after_name);
    const State__Alarm *alarm;

    while (!page->more && scan_next(&scan, &alarm)) {
        if (!matches_request(render->request, alarm) ||
            !page_accept(page, key_with_text(key_byte(composite ? 'c' : 'm'), alarm->name)))
            continue;
        if (alarm->composite)
            ADD(response, composite_alarms, composite_alarm(render, alarm));
        else if (alarm->metric)
            ADD(response, metric_alarms, metric_alarm(render, alarm));
    }
    return err_up(scan.error);
}

/* Without AlarmTypes, only metric alarms are listed. */
static bool wants_type(const Cloudwatch__DescribeAlarmsRequest *request, bool composite)
{
    if (request->n_alarm_types == 0)
        return !composite;
    return text_in_array(composite ? ALARM_COMPOSITE_TYPE : ALARM_METRIC_TYPE, request->alarm_types,
                         request->n_alarm_types);
}

int render_describe_alarms(struct render *render)
{
    const Cloudwatch__DescribeAlarmsRequest *request = render->request;
    Cloudwatch__DescribeAlarmsResponse *response = render->response;
    size_t default_size = request->n_alarm_names > PAGE ? request->n_alarm_names : PAGE;
    struct page page;
    int r = page_open(&page, render, &by_kind_and_name, request->next_token,
                      PAGE_SIZE_IN(request, max_records, default_size));
    const char *after = request->next_token ? page_after_text(&page) : "m";

    if (r == 0 && wants_type(request, false) && *after == 'm')
        r = list_alarms(&page, false, after + 1);
    if (r == 0 && wants_type(request, true))
        r = list_alarms(&page, true, *after == 'c' ? after + 1 : "");
    return r != 0 ? render_up(r) : page_end(&page, &response->next_token);
}

/* ---- DescribeAlarmsForMetric */

static bool is_same(const char *filter, const char *text)
{
    return !filter || text_equals(text, filter);
}

/* The dimensions may be in any order. */
static bool has_dimensions(const Cloudwatch__PutMetricAlarmRequest *alarm,
                           const Cloudwatch__DescribeAlarmsForMetricRequest *request)
{
    size_t found = 0;

    for (size_t i = 0; i < request->n_dimensions; i++)
        for (size_t j = 0; j < alarm->n_dimensions; j++)
            found += strcmp(request->dimensions[i]->name, alarm->dimensions[j]->name) == 0 &&
                     strcmp(request->dimensions[i]->value, alarm->dimensions[j]->value) == 0;
    return request->n_dimensions == alarm->n_dimensions && found == alarm->n_dimensions;
}

static bool is_for_metric(const Cloudwatch__PutMetricAlarmRequest *alarm,
                          const Cloudwatch__DescribeAlarmsForMetricRequest *request)
{
    return alarm && alarm->metric_name && is_same(request->metric_name, alarm->metric_name) &&
           is_same(request->namespace_, alarm->namespace_) &&
           is_same(request->statistic, alarm->statistic) &&
           is_same(request->extended_statistic, alarm->extended_statistic) &&
           is_same(request->unit, alarm->unit) &&
           (!request->has_period || request->period == alarm->period) &&
           has_dimensions(alarm, request);
}

int render_describe_alarms_for_metric(struct render *render)
{
    Cloudwatch__DescribeAlarmsForMetricResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_alarms(render->txn, false, "");
    const State__Alarm *record;

    while (scan_next(&scan, &record))
        if (is_for_metric(record->metric, render->request))
            ADD(response, metric_alarms, metric_alarm(render, record));
    return err_up(scan.error);
}

/* ---- DescribeAlarmHistory */

static const char *const kinds[] = {
    [STATE__ALARM_EVENT_KIND__ALARM_EVENT_CONFIGURATION] = "ConfigurationUpdate",
    [STATE__ALARM_EVENT_KIND__ALARM_EVENT_STATE] = "StateUpdate",
    [STATE__ALARM_EVENT_KIND__ALARM_EVENT_ACTION] = "Action",
};

static bool event_matches(const struct render *render, const State__AlarmEvent *event)
{
    const Cloudwatch__DescribeAlarmHistoryRequest *request = render->request;
    const char *type = event->composite ? ALARM_COMPOSITE_TYPE : ALARM_METRIC_TYPE;

    if (event->at_ms + LIMIT_ALARM_EVENT_KEPT_MS < render->now_ms ||
        event->kind >= sizeof kinds / sizeof *kinds)
        return false;
    if (request->n_alarm_types > 0
            ? !text_in_array(type, request->alarm_types, request->n_alarm_types)
            : event->composite && !request->alarm_name)
        return false;
    return is_same(request->alarm_name, event->alarm) &&
           is_same(request->history_item_type, kinds[event->kind]) &&
           (!request->has_start_date || (int64_t)event->at_ms >= request->start_date) &&
           (!request->has_end_date || (int64_t)event->at_ms <= request->end_date);
}

static Cloudwatch__AlarmHistoryItem *history_item(const State__AlarmEvent *event)
{
    Cloudwatch__AlarmHistoryItem *item = mem_new(Cloudwatch__AlarmHistoryItem);

    cloudwatch__alarm_history_item__init(item);
    item->alarm_name = mem_string(event->alarm);
    item->alarm_type = mem_string(event->composite ? ALARM_COMPOSITE_TYPE : ALARM_METRIC_TYPE);
    SET_TIME(item, timestamp, event->at_ms);
    item->history_item_type = mem_string(kinds[event->kind]);
    item->history_summary = mem_string(event->summary);
    item->history_data = mem_string(event->data);
    return item;
}

int render_describe_alarm_history(struct render *render)
{
    const Cloudwatch__DescribeAlarmHistoryRequest *request = render->request;
    Cloudwatch__DescribeAlarmHistoryResponse *response = render->response;
    static const struct page_format format = {PAGE_POSITION_LEN(8), BAD_TOKEN};
    scope(page_fini) struct page page =
        page_begin_as(render, &format, scan_all(render->txn, &alarm_event_table),
                      request->next_token, PAGE_SIZE_IN(request, max_records, EVENTS_PAGE));
    const State__AlarmEvent *event;

    page.scan.reverse = !text_equals(request->scan_by, "TimestampAscending");
    while (!page.more && scan_next(&page.scan, &event))
        if (event_matches(render, event) && page_accept(&page, page.scan.key))
            ADD(response, alarm_history_items, history_item(event));
    return page_end(&page, &response->next_token);
}

/* ---- ListTagsForResource */

int render_list_tags_of_alarm(struct render *render)
{
    const Cloudwatch__ListTagsForResourceRequest *request = render->request;
    Cloudwatch__ListTagsForResourceResponse *response = render->response;
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    int r = table_alarm(render->txn, alarm_name_from_arn(request->resource_arn), &alarm);

    if (r != 0)
        return r < 0 ? err_up(r)
                     : render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                     "There is no alarm %.400s.", request->resource_arn);
    MOVE_LIST(response, tags, alarm, tags);
    return 0;
}
