#include "scheduler/service/event_text.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

/* Describe why the closest worker does not fit. The caller frees the result. */
static char *describe_mismatch(const struct place_result *result)
{
    char *reason, *text;

    switch (result->reason) {
    case PLACE_CPU:
        return mem_string("has insufficient CPU units available");
    case PLACE_MEMORY:
        return mem_string("has insufficient memory available");
    case PLACE_PORTS:
        return mem_string("is already using a port required by your task");
    case PLACE_VOLUME_POOL:
        return mem_string("lacks the file system pool that has a volume of your task");
    case PLACE_VOLUME:
        return mem_string("has an old copy of a volume of your task");
    case PLACE_ATTRIBUTE:
        return mem_string("is missing an attribute required by your task");
    default:
        reason = place_reason_text(result->reason, result->missing);
        text = mem_format("encountered error \"%s\"", reason);
        free(reason);
        return text;
    }
}

/* Return the text for a reason without a closest worker, or NULL if there is such a worker. The
 * caller frees the result. */
static char *event_no_worker(const struct place_result *result)
{
    if (result->reason == PLACE_NO_WORKERS || result->reason == PLACE_INACTIVE)
        return mem_string("was unable to place a task because no container instance met all of "
                          "its requirements. Reason: No Container Instances were found in your "
                          "cluster.");
    if (result->reason == PLACE_POOL)
        return mem_string("was unable to place a task. Reason: No Container Instances were found "
                          "in your capacity provider.");
    if (!*result->closest_id) {
        scope(text_free) char *reason = place_reason_text(result->reason, result->missing);
        size_t length = strlen(reason);

        return mem_format("was unable to place a task. Reason: %s%s", reason,
                          length && reason[length - 1] == '.' ? "" : ".");
    }
    return NULL;
}

static char *event_closest(const struct place_result *result)
{
    scope(text_free) char *what = describe_mismatch(result);

    return mem_format("was unable to place a task because no container instance met all of its "
                      "requirements. Reason: The closest matching (container-instance %s) %s.",
                      result->closest_id, what);
}

char *event_unplaced(const char *service, const struct place_result *result)
{
    scope(text_free) char *no_worker = event_no_worker(result);
    scope(text_free) char *closest = no_worker ? NULL : event_closest(result);
    scope(text_free) char *hint = place_hint_text(result->reason, result->missing);

    return mem_format("(service %s) %s%s%s For more information, see the Troubleshooting section "
                      "of the Amazon ECS Developer Guide.",
                      service, no_worker ? no_worker : closest, hint ? " " : "", hint ? hint : "");
}

char *event_stuck(const char *service)
{
    return mem_format("(service %s) was unable to stop or start tasks during a deployment because "
                      "of the service deployment configuration. Update the minimumHealthyPercent "
                      "or maximumPercent value and try again.",
                      service);
}

char *event_one_writer(const char *service)
{
    return mem_format("(service %s) runs only one task, because a shared volume has one writer. If "
                      "its tasks can share their data, set the tag " VOLUMES_TAG "=share.",
                      service);
}

char *event_completed(const char *service, const char *deployment_id)
{
    return mem_format("(service %s) (deployment %s) deployment completed.", service, deployment_id);
}

char *event_steady(const char *service)
{
    return mem_format("(service %s) has reached a steady state.", service);
}

char *event_scaling(const char *deployment_id)
{
    return mem_format("Scaling activity initiated by (deployment %s)", deployment_id);
}

char *event_locked(const char *volume)
{
    return mem_format("The volume %s is being moved or restored.", volume);
}

char *event_emptying(enum view_emptying why)
{
    static const char *const reasons[] = {
        [VIEW_STAYS] = "",
        [VIEW_DRAINED] = "The container instance was to be drained by now.",
        [VIEW_FENCED] = "The Availability Zone was fenced.",
        [VIEW_DEREGISTERED] = "The container instance was deregistered.",
    };

    return mem_string(reasons[why]);
}
