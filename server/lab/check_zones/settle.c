#include "server/lab/check_zones/settle.h"

#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/timeline.h"
#include "server/model/doctor/findings.h"

#define AUTO_SCALING "AutoScaling_2011_01_01."

enum {
    POLL_PAUSES = 5,
    INSPECT_TIMEOUT_MS = 10 * 1000,
    MOVES_MAX = 3, /* What has not spread by then is tested as it is. */
    GROUPS_MAX = 100,
};

struct settling {
    struct application *application;
    json_t *moves; /* How many tasks or instances were stopped, by subject. */
};

/* If a service or group is in fewer zones than before the first cut, return the id of a task or
 * instance in its fullest zone, and otherwise NULL. `zones` has the zone of each, by id. */
static const char *choose_to_move(struct settling *settling, const char *subject, json_t *zones)
{
    json_t *zone_counts = settling->application->zone_counts, *zone;
    json_int_t moves = reply_number(settling->moves, subject), max = 1;
    json_auto_t *counts = json_object();
    const char *id, *chosen = NULL;

    json_object_foreach(zones, id, zone)
    {
        json_int_t count = reply_number(counts, json_string_value(zone)) + 1;

        json_object_set_new(counts, json_string_value(zone), json_integer(count));
        chosen = count > max ? id : chosen;
        max = MAX(max, count);
    }
    if (!json_object_get(zone_counts, subject))
        json_object_set_new(zone_counts, subject,
                            json_integer((json_int_t)json_object_size(counts)));
    if (!chosen || moves == MOVES_MAX ||
        (json_int_t)json_object_size(counts) >= reply_number(zone_counts, subject))
        return NULL;
    json_object_set_new(settling->moves, subject, json_integer(moves + 1));
    return chosen;
}

/* ---- Auto Scaling groups: each settle_*() returns NULL, or what is missing, which the caller
 * frees */

/* Takes ownership of `request`. The caller frees the result, which is NULL after an error. */
static json_t *call_auto_scaling(const struct service_api *api, const char *target, json_t *request)
{
    struct client_response response = {0};
    int r = client_call(api->endpoint, target, false, request, api->timeout_ms, &response);

    json_decref(request);
    if (r == 0 && response.status == 200)
        return response.body;
    json_decref(response.body);
    return NULL;
}

/* A group replaces a dead zone's instances elsewhere. AWS moves them back later, but Cais does not.
 */
static char *settle_group(struct settling *settling, const json_t *group)
{
    scope(text_free) char *subject =
        mem_format("Auto Scaling group %s", reply_text(group, "AutoScalingGroupName"));
    json_auto_t *zones = json_object();
    const json_t *instance;
    const char *id;
    size_t i;

    if (application_skips(settling->application, subject))
        return NULL;
    json_array_foreach(json_object_get(group, "Instances"), i, instance)
    {
        if (reply_has_text(instance, "LifecycleState", "InService") &&
            reply_has_text(instance, "HealthStatus", "Healthy"))
            json_object_set(zones, reply_text(instance, "InstanceId"),
                            json_object_get(instance, "AvailabilityZone"));
    }
    if ((json_int_t)json_object_size(zones) < reply_number(group, "DesiredCapacity"))
        return mem_format("%s has too few healthy instances", subject);
    id = choose_to_move(settling, subject, zones);
    if (!id)
        return NULL;
    json_decref(call_auto_scaling(
        &settling->application->api, AUTO_SCALING "TerminateInstanceInAutoScalingGroup",
        json_pack("{s:s, s:b}", "InstanceId", id, "ShouldDecrementDesiredCapacity", false)));
    return mem_format("%s is in fewer zones than before", subject);
}

static char *settle_groups(struct settling *settling)
{
    json_auto_t *response =
        call_auto_scaling(&settling->application->api, AUTO_SCALING "DescribeAutoScalingGroups",
                          json_pack("{s:i}", "MaxRecords", GROUPS_MAX));
    const json_t *groups = json_object_get(response, "AutoScalingGroups");
    char *missing = response ? NULL : mem_string("no manager reports the Auto Scaling groups");

    for (size_t i = 0; !missing && i < json_array_size(groups); i++)
        missing = settle_group(settling, json_array_get(groups, i));
    return missing;
}

/* ---- services */

/* Zone rebalancing would do the same, but a service need not have it. */
static char *settle_zones(struct settling *settling, const struct deployed_service *service,
                          const struct service_tasks *tasks)
{
    json_auto_t *zones = json_object();
    struct service_refusal refusal = {0};
    const char *id;

    for (size_t i = 0; i < tasks->count; i++)
        json_object_set_new(zones, tasks->all[i].id, json_string(tasks->all[i].zone));
    id = choose_to_move(settling, service->subject, zones);
    if (!id)
        return NULL;
    json_decref(service_call(&settling->application->api, "StopTask",
                             json_pack("{s:s, s:s, s:s}", "cluster", service->cluster, "task", id,
                                       "reason", "Moved back after a zone's return"),
                             &refusal));
    free(refusal.text);
    return mem_format("%s is in fewer zones than before", service->subject);
}

static char *describe_unsteady(const struct service_api *api,
                               const struct deployed_service *service, const json_t *described,
                               size_t running)
{
    json_int_t desired = reply_number(described, "desiredCount");

    if ((json_int_t)running != desired || reply_number(described, "runningCount") != desired) {
        scope(text_free) char *event = service_failure_event(api, service->name);

        return mem_format("%s runs %zu tasks instead of %lld%s%s", service->subject, running,
                          (long long)desired, event ? ": " : "", event ? event : "");
    }
    if (json_array_size(json_object_get(described, "deployments")) > 1)
        return mem_format("%s is being deployed", service->subject);
    if (json_array_size(json_object_get(described, "loadBalancers")) > 0 &&
        !service_targets_are_checked(api, service->name))
        return mem_format("the load balancer has not checked all tasks of %s", service->subject);
    return NULL;
}

static char *settle_service(struct settling *settling, const struct deployed_service *service)
{
    const struct service_api *api = &settling->application->api;
    json_auto_t *described = service_describe(api, service->name);
    struct service_tasks tasks = {0};
    char *missing;

    if (!described || !service_tasks_list(api, service->name, &tasks))
        return mem_format("no manager reports %s", service->subject);
    missing = describe_unsteady(api, service, described, tasks.count);
    if (!missing)
        missing = settle_zones(settling, service, &tasks);
    service_tasks_fini(&tasks);
    return missing;
}

/* Returns the first thing that is missing, but lets all services move at once. */
static char *settle_services(struct settling *settling)
{
    const struct application *application = settling->application;
    char *first = NULL;

    for (size_t i = 0; i < application->count; i++) {
        scope(text_free) char *missing = settle_service(settling, &application->services[i]);

        if (!first)
            first = steal(missing);
    }
    return first;
}

/* ---- `cais doctor` */

/* The caller frees the result, which is NULL if there is no response. */
static json_t *inspect(const char *dir, const struct layout *layout)
{
    scope(text_free) char *manager = mem_format("%s/%s", dir, layout->nodes[0].name);
    json_auto_t *request = json_object();
    struct client_response response = {0};
    int r = client_operator(manager, "InspectState", request, INSPECT_TIMEOUT_MS, &response);
    json_t *findings = json_object_get(json_object_get(response.body, "inspection"), "findings");

    if (r == 0 && response.status == 200)
        findings = findings ? json_incref(findings) : json_array();
    json_decref(response.body);
    return r == 0 && response.status == 200 ? findings : NULL;
}

/* A replica may still be catching up after the last cut. And an incomplete list of findings must
 * not pass for one without weaknesses. */
static char *find_obstacle(const struct application *application, const json_t *findings)
{
    const json_t *finding;
    size_t i;

    json_array_foreach(findings, i, finding)
    {
        const char *subject = reply_text(finding, "subject");
        bool is_incomplete = reply_has_text(finding, "severity", SEVERITY_UNCHECKED) &&
                             (reply_has_text(finding, "check", "zone-loss") ||
                              reply_has_text(finding, "check", "doctor"));

        if (is_incomplete || (reply_has_text(finding, "check", "database") &&
                              !application_skips(application, subject)))
            return mem_format("%s: %s", subject, reply_text(finding, "text"));
    }
    return findings ? NULL : mem_string("the managers do not inspect the configuration");
}

/* ---- waiting */

/* Returns false after a signal. */
static bool pause_between_polls(void)
{
    for (int i = 0; i < POLL_PAUSES; i++)
        if (ready_pause())
            return false;
    return true;
}

char *settle_lab(const char *dir, const struct layout *layout, struct application *application,
                 int64_t timeout_ms, json_t **out_findings)
{
    int64_t until_ms = timeline_now_ms() + timeout_ms;
    char *missing = ready_wait(dir, layout);
    json_auto_t *moves = json_object();
    struct settling settling = {application, moves};

    *out_findings = NULL;
    if (missing)
        return missing;
    do {
        free(missing);
        missing = settle_groups(&settling);
        if (!missing)
            missing = settle_services(&settling);
        if (!missing) {
            json_decref(*out_findings);
            *out_findings = inspect(dir, layout);
            missing = find_obstacle(application, *out_findings);
        }
    } while (missing && timeline_now_ms() < until_ms && pause_between_polls());
    if (!*out_findings)
        *out_findings = inspect(dir, layout);
    return missing;
}
