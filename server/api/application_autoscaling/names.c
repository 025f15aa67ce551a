#include "server/api/application_autoscaling/names.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/model/arn/arn.h"

/* Copy a name of `len` characters. Return false if it is invalid. */
static bool copy_name(const char *from, size_t len, char out[LIMIT_NAME_CHARS + 1])
{
    if (len > LIMIT_NAME_CHARS)
        return false;
    memcpy(out, from, len);
    out[len] = '\0';
    return name_is_valid(out);
}

bool scaling_resource_parse(const char *text, struct scaling_resource *out)
{
    static const char kind[] = "service/";
    const char *cluster, *slash;

    if (!text || strncmp(text, kind, sizeof kind - 1) != 0)
        return false;
    cluster = text + sizeof kind - 1;
    slash = strchr(cluster, '/');
    return slash && copy_name(cluster, (size_t)(slash - cluster), out->cluster) &&
           copy_name(slash + 1, strlen(slash + 1), out->service);
}

char *scaling_target_arn(const State__Settings *settings, const State__Scaling *scaling)
{
    return mem_format("arn:aws:application-autoscaling:%s:%s:scalable-target/%s", settings->region,
                      settings->account, scaling->id);
}

char *scaling_policy_arn(const State__Settings *settings, const State__Scaling *scaling,
                         const State__ScalingPolicy *policy)
{
    return mem_format("arn:aws:autoscaling:%s:%s:scalingPolicy:%s:resource/ecs/%s:policyName/%s",
                      settings->region, settings->account, policy->id, scaling->resource_id,
                      policy->name);
}

char *scheduled_action_arn(const State__Settings *settings, const State__Scaling *scaling,
                           const State__ScheduledAction *action)
{
    return mem_format(
        "arn:aws:autoscaling:%s:%s:scheduledAction:%s:resource/ecs/%s:scheduledActionName/%s",
        settings->region, settings->account, action->id, scaling->resource_id, action->name);
}

char *scaling_alarm_name(const State__Scaling *scaling, const State__ScalingPolicy *policy,
                         bool high)
{
    return mem_format("TargetTracking-%.180s-Alarm%s-%s", scaling->resource_id,
                      high ? "High" : "Low", policy->id);
}

const char *scaling_policy_id(const char *arn)
{
    static const char kind[] = "scalingPolicy:";
    const char *resource = arn ? arn_resource_part(arn, "autoscaling") : NULL;
    const char *id = resource && strncmp(resource, kind, sizeof kind - 1) == 0
                         ? resource + sizeof kind - 1
                         : NULL;

    return id && strcspn(id, ":") == SCALING_ID_CHARS ? id : NULL;
}

const char *scaling_target_id(const char *arn)
{
    static const char kind[] = "scalable-target/";
    const char *resource = arn ? arn_resource_part(arn, "application-autoscaling") : NULL;

    return resource && strncmp(resource, kind, sizeof kind - 1) == 0 ? resource + sizeof kind - 1
                                                                     : NULL;
}
