/* ChangeAlarm: applies alarm write operations and the state changes that the leader's evaluation
 * has found. */
#include <string.h>

#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/parents.h"
#include "server/api/cloudwatch/alarms/write.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "storage/key.h"

/* ---- PutMetricAlarm, PutCompositeAlarm */

int alarm_check_limit(struct apply *a, size_t more)
{
    size_t count;
    int r = txn_count(a->txn, TABLE_ALARM, &count);

    if (r < 0)
        return err_up(r);
    return count + more <= LIMIT_ALARMS
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                              "There are already %zu alarms, and the limit is %u.", count,
                              LIMIT_ALARMS);
}

static int create_alarm(struct apply *a, const char *name, State__Alarm **out)
{
    State__Alarm *alarm;
    int r = alarm_check_limit(a, 1);

    if (r != 0)
        return out_up(r);
    alarm = mem_new(State__Alarm);
    state__alarm__init(alarm);
    text_set(&alarm->name, name);
    text_set(&alarm->reason, "Unchecked: Initial alarm creation");
    alarm->state_ms = a->now_ms;
    *out = alarm;
    return 0;
}

/* Load the alarm with this name, or create it. */
static int find_or_create(struct apply *a, const char *name, bool composite, State__Alarm **out,
                          bool *out_new)
{
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    int r;

    if (!key_name_fits(name))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "AlarmName is missing or invalid.");
    r = table_alarm(a->txn, name, &alarm);
    *out_new = r > 0;
    if (r > 0)
        r = create_alarm(a, name, &alarm);
    else if (r == 0 && composite != (alarm->composite != NULL))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "The alarm %.255s already exists with a different type.", name);
    if (r == 0)
        *out = steal(alarm);
    return out_up(r);
}

/* A request's tags apply only to a new alarm. They are stored on the record and removed from the
 * stored request. */
static int set_tags(struct apply *a, State__Alarm *alarm, bool is_new, ProtobufCMessage *request)
{
    struct tag_list list = tag_list_of(request);
    int r = is_new ? tags_change(a, NULL, alarm, request) : 0;

    while (*list.count > 0)
        message_free(&(*list.tags)[--*list.count]->base);
    free(steal(*list.tags));
    return out_up(r);
}

static int store(struct apply *a, State__Alarm *alarm, bool is_new)
{
    scope(text_free) char *summary =
        mem_format("Alarm \"%s\" %s", alarm->name, is_new ? "created" : "updated");
    int r;

    alarm->put_ms = a->now_ms;
    alarm->version++;
    r = table_put(a->txn, &alarm_table, alarm);
    return r < 0 ? err_up(r)
                 : err_up(alarm_add_history(
                       a, alarm, STATE__ALARM_EVENT_KIND__ALARM_EVENT_CONFIGURATION, summary,
                       is_new ? "{\"version\":\"1.0\",\"type\":\"Create\"}"
                              : "{\"version\":\"1.0\",\"type\":\"Update\"}"));
}

int alarm_put(struct apply *a, const Cloudwatch__PutMetricAlarmRequest *request)
{
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    Cloudwatch__PutMetricAlarmRequest *metric;
    bool is_new;
    int r = find_or_create(a, request->alarm_name, false, &alarm, &is_new);

    if (r != 0)
        return out_up(r);
    metric = (Cloudwatch__PutMetricAlarmRequest *)message_copy(&request->base);
    if (alarm->metric)
        cloudwatch__put_metric_alarm_request__free_unpacked(alarm->metric, NULL);
    alarm->metric = metric;
    r = set_tags(a, alarm, is_new, &metric->base);
    return r != 0 ? out_up(r) : err_up(store(a, alarm, is_new));
}

int alarm_put_composite(struct apply *a, const Cloudwatch__PutCompositeAlarmRequest *request)
{
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    Cloudwatch__PutCompositeAlarmRequest *composite;
    bool is_new;
    int r = find_or_create(a, request->alarm_name, true, &alarm, &is_new);

    if (r == 0)
        r = alarm_check_rule(a, request);
    if (r == 0)
        r = alarm_parents_index(a, alarm, false);
    if (r != 0)
        return out_up(r);
    composite = (Cloudwatch__PutCompositeAlarmRequest *)message_copy(&request->base);
    if (alarm->composite)
        cloudwatch__put_composite_alarm_request__free_unpacked(alarm->composite, NULL);
    alarm->composite = composite;
    r = set_tags(a, alarm, is_new, &composite->base);
    if (r == 0)
        r = store(a, alarm, is_new);
    if (r == 0)
        r = alarm_parents_index(a, alarm, true);
    return r != 0 ? out_up(r)
                  : err_up(alarm_evaluate_rule(a, alarm->name,
                                               is_new ? ALARM_CREATED : ALARM_UPDATED));
}

/* ---- DeleteAlarms */

int alarm_drop(struct apply *a, const char *name)
{
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    int r = table_alarm(a->txn, name, &alarm);

    if (r == 0)
        r = table_del(a->txn, &alarm_table, alarm);
    if (r == 0)
        r = alarm_parents_index(a, alarm, false);
    if (r == 0)
        r = alarm_add_history(a, alarm, STATE__ALARM_EVENT_KIND__ALARM_EVENT_CONFIGURATION,
                              apply_text(a, "Alarm \"%s\" deleted", name),
                              "{\"version\":\"1.0\",\"type\":\"Delete\"}");
    return r > 0 ? 0 : err_up(r);
}

static int delete_alarms(struct apply *a, const Cloudwatch__DeleteAlarmsRequest *request)
{
    int r = alarm_check_deletion(a, request->alarm_names, request->n_alarm_names);

    for (size_t i = 0; i < request->n_alarm_names && r == 0; i++)
        r = alarm_drop(a, request->alarm_names[i]);
    return out_up(r);
}

/* ---- SetAlarmState, and state changes from the leader */

static int set_state(struct apply *a, const Cloudwatch__SetAlarmStateRequest *request)
{
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    State__AlarmState state;
    int r = apply_find(a, &alarm_kind, request->alarm_name, &alarm);

    if (r != 0)
        return out_up(r);
    if (!alarm_state_read(request->state_value, &state))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "StateValue is not a valid alarm state.");
    return err_up(alarm_set_state(a, alarm, state,
                                  request->state_reason ? request->state_reason : "",
                                  request->state_reason_data ? request->state_reason_data : ""));
}

static int apply_transition(struct apply *a, const Command__MoveAlarm *body)
{
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    int r = apply_find(a, &alarm_kind, body->name, &alarm);

    if (r != 0)
        return out_up(r);
    if (alarm->version != body->version || !alarm->metric)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "The alarm was changed concurrently.");
    return err_up(alarm_set_state(a, alarm, body->state, body->reason, body->reason_data));
}

/* ---- EnableAlarmActions, DisableAlarmActions */

#define ENABLE(of, value) ((of)->has_actions_enabled = 1, (of)->actions_enabled = (value))

/* Unknown names are ignored, as in AWS. */
static int set_actions_enabled(struct apply *a, char *const *names, size_t count, bool enabled)
{
    int r = 0;

    for (size_t i = 0; i < count && r >= 0; i++) {
        scope(alarm_record_free) State__Alarm *alarm = NULL;

        r = table_alarm(a->txn, names[i], &alarm);
        if (r != 0)
            continue;
        if (alarm->metric)
            ENABLE(alarm->metric, enabled);
        else if (alarm->composite)
            ENABLE(alarm->composite, enabled);
        alarm->put_ms = a->now_ms;
        alarm->version++;
        r = table_put(a->txn, &alarm_table, alarm);
    }
    return r > 0 ? 0 : err_up(r);
}

/* ---- tags */

static int change_tags(struct apply *a, const ProtobufCMessage *request)
{
    const char *name = alarm_name_from_arn(field_text(request, "resource_arn"));
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    int r = apply_find(a, &alarm_kind, name, &alarm);

    if (r == 0)
        r = tags_change(a, alarm_kind.too_many_tags, alarm, request);
    return r == 0 ? err_up(table_put(a->txn, &alarm_table, alarm)) : out_up(r);
}

int apply_change_alarm(struct apply *a, const void *message)
{
    const Command__ChangeAlarm *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_ALARM__REQUEST_PUT_METRIC_ALARM:
        return out_up(alarm_put(a, body->put_metric_alarm));
    case COMMAND__CHANGE_ALARM__REQUEST_PUT_COMPOSITE_ALARM:
        return out_up(alarm_put_composite(a, body->put_composite_alarm));
    case COMMAND__CHANGE_ALARM__REQUEST_DELETE_ALARMS:
        return out_up(delete_alarms(a, body->delete_alarms));
    case COMMAND__CHANGE_ALARM__REQUEST_SET_ALARM_STATE:
        return out_up(set_state(a, body->set_alarm_state));
    case COMMAND__CHANGE_ALARM__REQUEST_ENABLE_ALARM_ACTIONS:
        return err_up(set_actions_enabled(a, body->enable_alarm_actions->alarm_names,
                                          body->enable_alarm_actions->n_alarm_names, true));
    case COMMAND__CHANGE_ALARM__REQUEST_DISABLE_ALARM_ACTIONS:
        return err_up(set_actions_enabled(a, body->disable_alarm_actions->alarm_names,
                                          body->disable_alarm_actions->n_alarm_names, false));
    case COMMAND__CHANGE_ALARM__REQUEST_TAG_RESOURCE:
        return out_up(change_tags(a, &body->tag_resource->base));
    case COMMAND__CHANGE_ALARM__REQUEST_UNTAG_RESOURCE:
        return out_up(change_tags(a, &body->untag_resource->base));
    case COMMAND__CHANGE_ALARM__REQUEST_MOVE_ALARM:
        return out_up(apply_transition(a, body->move_alarm));
    case COMMAND__CHANGE_ALARM__REQUEST_FAIL_DEPLOYMENT:
        return out_up(apply_fail_deployment(a, body->fail_deployment));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER,
                            "The command has an unknown request type.");
    }
}
