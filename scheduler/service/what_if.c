#include "scheduler/service/what_if.h"

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/view/worker_class.h"
#include "server/base/mem.h"
#include "server/base/text.h"

struct scenario {
    struct view *view;
    const char *zone;
    uint64_t now_ms;
    harm_reporter *report;
    void *context;
};

static bool is_lost(const struct scenario *scenario, const struct worker *worker)
{
    return text_equals(scenario->zone, scenario->view->zones[worker->class->zone]);
}

/* Their tasks stay in the view, until their service is checked. */
static void disconnect_workers(const struct scenario *scenario)
{
    struct worker *worker;

    for (size_t at = 0; (worker = seqmap_next(&scenario->view->workers, &at));) {
        if (worker->known && is_lost(scenario, worker)) {
            worker->connected = false;
            view_worker_changed(scenario->view, worker);
        }
    }
}

/* The tasks that should run. */
struct task_counts {
    size_t lost, left;
};

/* Count a deployment's tasks, and remove those in the zone. */
static struct task_counts remove_lost_tasks(const struct scenario *scenario,
                                            struct deployment *deployment)
{
    struct task_counts counts = {0};

    for (struct list *link = deployment->tasks.next; link != &deployment->tasks;) {
        const struct task *task = list_entry(link, struct task, link);

        link = link->next;
        if (task->phase == VIEW_TASK_STOPPING)
            continue;
        if (is_lost(scenario, task->worker)) {
            counts.lost++;
            view_remove_task(scenario->view, task->seq);
        } else {
            counts.left += task->worker->connected;
        }
    }
    return counts;
}

static void report(const struct scenario *scenario, const struct service *service, struct harm harm)
{
    harm.service_seq = service->seq;
    harm.desired_count = service->desired_count;
    scenario->report(scenario->context, &harm);
}

/* Return the first expression that excludes the worker, or NULL. */
static const char *unmet_rule(const struct view *view, const struct rules *rules,
                              const struct worker *worker)
{
    if (rules->platform && !expression_allows(view, rules->platform, worker))
        return expression_text(rules->platform);
    for (size_t i = 0; i < rules->member_count; i++)
        if (!expression_allows(view, rules->members[i], worker))
            return expression_text(rules->members[i]);
    return NULL;
}

static struct harm shortage_of(const struct view *view, const struct place_group *group,
                               const struct place_result *result)
{
    const struct worker *closest = seqmap_get(&view->workers, result->closest_seq);
    struct harm harm = {.kind = HARM_SHORTAGE,
                        .count = result->unplaced,
                        .reason = result->reason,
                        .missing = result->missing,
                        .lacks_subnet = filter_lacks_subnet(view, group)};

    if (closest && closest->pool != POOL_COMMON)
        harm.pool = view->pools[closest->pool];
    if (closest && harm.reason == PLACE_MEMBER_OF)
        harm.constraint = unmet_rule(view, group->rules, closest);
    for (size_t i = 0; i < group->cluster->worker_count && !harm.empty_zone; i++) {
        const struct worker *worker = group->cluster->workers[i];

        if ((!worker->connected || worker->emptying == VIEW_DEREGISTERED) &&
            !unmet_rule(view, group->rules, worker)) {
            harm.empty_zone = view->zones[worker->class->zone];
            harm.follows_loss = worker->emptying != VIEW_DEREGISTERED;
        }
    }
    return harm;
}

static void try_placing(const struct scenario *scenario, struct deployment *deployment,
                        size_t count)
{
    const struct place_group group = place_group_of(deployment, scenario->now_ms, count);
    scope(place_result_fini) struct place_result result = {0};

    place_by_shares(scenario->view, &group, &deployment->service->shares, &result);
    if (result.unplaced > 0)
        report(scenario, deployment->service, shortage_of(scenario->view, &group, &result));
}

/* Return what happens to a deployment whose service has no task left. */
static struct harm outage_of(const struct deployment *deployment)
{
    const struct volume *first = volumes_on_workers(&deployment->volumes);
    const char *volume = first ? first->name : NULL;

    if (deployment->service->tags.failover_ms != 0)
        return (struct harm){.kind = HARM_AWAITS_LEASE};
    if (volume && deployment->policy == VOLUMES_HOLD)
        return (struct harm){.kind = HARM_HELD, .volume = volume};
    if (deployment->service->tags.lost_after_ms == SERVICE_TAG_NEVER)
        return (struct harm){.kind = HARM_NEVER_REPLACED};
    if (!volume && deployment->service->tags.exclusive)
        return (struct harm){.kind = HARM_AWAITS_LEASE};
    return (struct harm){.kind = volume ? HARM_EMPTY_VOLUME : HARM_INTERRUPTED, .volume = volume};
}

static bool is_replaced(const struct deployment *deployment)
{
    const struct service_tags *tags = &deployment->service->tags;

    return deployment->policy != VOLUMES_HOLD && !tags->members &&
           tags->lost_after_ms != SERVICE_TAG_NEVER;
}

static void check_loss(const struct scenario *scenario, struct service *service)
{
    const struct deployment *affected = NULL;
    struct task_counts all = {0};

    list_each (link, &service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);
        struct task_counts counts =
            deployment->known ? remove_lost_tasks(scenario, deployment) : (struct task_counts){0};

        all.lost += counts.lost;
        all.left += counts.left;
        if (counts.lost > 0)
            affected = deployment;
        if (counts.lost > 0 && is_replaced(deployment))
            try_placing(scenario, deployment, counts.lost);
    }
    if (affected && service->tags.members && all.lost >= all.left)
        report(scenario, service, (struct harm){.kind = HARM_NO_MAJORITY});
    else if (affected && all.left == 0)
        report(scenario, service, outage_of(affected));
}

/* Tasks that are still stopping will free capacity, and a service's waits explain themselves. */
static void check_present(const struct scenario *scenario, struct service *service)
{
    size_t count = 0;

    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);

        for (int phase = 0; phase < VIEW_TASK_STOPPED; phase++)
            count += deployment->count[phase] + deployment->leaving_count[phase];
    }
    if (service->primary && service->waits.count == 0 && count < service->desired_count)
        try_placing(scenario, service->primary, service->desired_count - count);
}

static int compare_services(const void *left, const void *right)
{
    uint64_t a = (*(struct service *const *)left)->seq, b = (*(struct service *const *)right)->seq;

    return (a > b) - (a < b);
}

void what_if(struct view *view, const char *zone, uint64_t now_ms, harm_reporter *reporter,
             void *context)
{
    const struct scenario scenario = {view, zone, now_ms, reporter, context};
    struct service **services = mem_new_array(struct service *, view->services.count);
    struct service *service;
    size_t count = 0;

    for (size_t at = 0; (service = seqmap_next(&view->services, &at));)
        if (service->known && service->status == VIEW_SERVICE_ACTIVE &&
            list_is_empty(&service->daemon))
            services[count++] = service;
    qsort(services, count, sizeof *services, compare_services);
    disconnect_workers(&scenario);
    for (size_t i = 0; i < count; i++)
        (zone ? check_loss : check_present)(&scenario, services[i]);
    free(services);
}

const char *what_if_zone(const struct view *view, size_t index)
{
    return index < view->zone_count ? view->zones[index] : NULL;
}
