#include "server/api/cloudwatch/alarms/names.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

static const char *const states[] = {
    [STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA] = "INSUFFICIENT_DATA",
    [STATE__ALARM_STATE__ALARM_OK] = "OK",
    [STATE__ALARM_STATE__ALARM_ALARM] = "ALARM",
};

static const size_t state_count = sizeof states / sizeof *states;

const char *alarm_state_name(State__AlarmState state)
{
    return state < state_count ? states[state] : "";
}

bool alarm_state_read(const char *text, State__AlarmState *out)
{
    for (unsigned i = 0; text && i < state_count; i++)
        if (strcmp(text, states[i]) == 0) {
            *out = (State__AlarmState)i;
            return true;
        }
    return false;
}

char *alarm_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:cloudwatch:%s:%s:alarm:%s", settings->region, settings->account,
                      name);
}

const char *alarm_name_from_arn(const char *arn)
{
    static const char kind[] = "alarm:";
    const char *resource = arn ? arn_resource_part(arn, "cloudwatch") : NULL;

    return resource && text_starts_with(resource, kind) ? resource + sizeof kind - 1 : NULL;
}

bool alarm_action_is_topic(const char *arn)
{
    const char *topic = arn_resource_part(arn, "sns");

    return topic && *topic && !strchr(topic, ':');
}

bool alarm_action_is_policy(const char *arn)
{
    const char *policy = arn_resource_part(arn, "autoscaling");

    return policy && text_starts_with(policy, "scalingPolicy:") &&
           strstr(policy, ":resource/ecs/service/") && strstr(policy, ":policyName/");
}

/* Works for both kinds of alarm, whose action lists have the same names. */
#define ACTIONS(of, state)                                                                         \
    ((state) == STATE__ALARM_STATE__ALARM_ALARM                                                    \
         ? (struct alarm_actions){(of)->alarm_actions, (of)->n_alarm_actions}                      \
     : (state) == STATE__ALARM_STATE__ALARM_OK                                                     \
         ? (struct alarm_actions){(of)->ok_actions, (of)->n_ok_actions}                            \
         : (struct alarm_actions){(of)->insufficient_data_actions,                                 \
                                  (of)->n_insufficient_data_actions})

struct alarm_actions alarm_actions_of(const State__Alarm *alarm, State__AlarmState state)
{
    if (alarm->metric)
        return ACTIONS(alarm->metric, state);
    return alarm->composite ? ACTIONS(alarm->composite, state) : (struct alarm_actions){0};
}

bool alarm_actions_enabled(const State__Alarm *alarm)
{
    if (alarm->metric)
        return !alarm->metric->has_actions_enabled || alarm->metric->actions_enabled;
    return alarm->composite &&
           (!alarm->composite->has_actions_enabled || alarm->composite->actions_enabled);
}

const char *alarm_description(const State__Alarm *alarm)
{
    if (alarm->metric)
        return alarm->metric->alarm_description;
    return alarm->composite ? alarm->composite->alarm_description : NULL;
}
