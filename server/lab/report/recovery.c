#include "server/lab/report/recovery.h"

#include <stdio.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"

enum {
    SEEN_MS = 100, /* A request that is open this long is assumed to have been hit by the fault. */
    NEXT_POLL_MS = 150, /* Anything unhealthy is polled again within this time. */
    /* A load that lost requests this close to its end counts as still losing. */
    LOSING_BUCKETS = 3,
    SLOW_OPERATION_US = 1000 * 1000, /* A request's default timeout. */
};

static struct disturbance *add(struct disturbances *found, unsigned from_ms, unsigned until_ms)
{
    found->all = mem_resize(found->all, found->count + 1, sizeof *found->all);
    found->all[found->count] = (struct disturbance){.from_ms = from_ms, .until_ms = until_ms};
    return &found->all[found->count++];
}

/* ---- the leader */

static void find_leaderless(const struct watched *watched, struct disturbances *found)
{
    for (size_t i = 0; i < watched->count; i++) {
        int before = i > 0 ? watched->observations[i - 1].leader : 0,
            now = watched->observations[i].leader;
        struct disturbance *disturbance;
        size_t next = i;

        /* An election may complete between two polls. */
        if (before < 0 || (now >= 0 && (i == 0 || now == before)))
            continue;
        while (next < watched->count && watched->observations[next].leader < 0)
            next++;
        disturbance =
            add(found, watched->observations[i].at_ms,
                next < watched->count ? watched->observations[next].at_ms : watched->end_ms);
        disturbance->is_ongoing = next == watched->count;
        snprintf(disturbance->cause, sizeof disturbance->cause, "there was no leader");
    }
}

/* ---- services */

struct service_history {
    const struct watched_service *seen;
    const char *name;
    bool speaks_http;
    size_t
        balancer_up_index; /* Index of the first observation in which the load balancer answered. */
};

static unsigned good_tasks(const struct service_history *service, size_t index)
{
    const struct service_observation *observation = &service->seen->observations[index];

    return service->speaks_http
               ? observation->running - observation->failing - observation->starting
               : observation->running - observation->dead;
}

static bool balancer_fails(const struct service_history *service, size_t index)
{
    return index > service->balancer_up_index &&
           service->seen->observations[index].balancer == WATCH_BALANCER_FAILS;
}

static bool is_unhealthy(const struct service_history *service, size_t index)
{
    return good_tasks(service, index) < service->seen->observations[index].desired ||
           balancer_fails(service, index);
}

/* Return whether the service was only scaling up in these observations, and reached its count. */
static bool only_grew(const struct service_history *service, size_t first, size_t end)
{
    const struct service_observation *observations = service->seen->observations;

    if (first == 0 || end == service->seen->count || observations[first - 1].desired == 0 ||
        observations[first].desired <= observations[first - 1].desired)
        return false;
    for (size_t i = first; i < end; i++)
        if (good_tasks(service, i) < good_tasks(service, i - 1) || balancer_fails(service, i))
            return false;
    return true;
}

static void add_service(const struct service_history *service, size_t first, size_t end,
                        unsigned end_ms, struct disturbances *found)
{
    const struct service_observation *observations = service->seen->observations;
    unsigned seen_ms = observations[first].at_ms + SEEN_MS, good = good_tasks(service, end - 1);
    bool is_ongoing = end == service->seen->count;
    struct disturbance *disturbance =
        add(found, observations[first].done_ms < seen_ms ? observations[first].done_ms : seen_ms,
            is_ongoing ? end_ms : observations[end].done_ms);

    disturbance->is_ongoing = is_ongoing;
    if (good >= observations[end - 1].desired)
        snprintf(disturbance->cause, sizeof disturbance->cause,
                 "the load balancer of %s did not answer", service->name);
    else
        snprintf(disturbance->cause, sizeof disturbance->cause, "%u of %u tasks of %s %s", good,
                 observations[end - 1].desired, service->name,
                 service->speaks_http ? "answered" : "ran");
}

static void find_shortages(const struct watched_service *seen, const char *name,
                           const struct scenario_watch *how, unsigned end_ms,
                           struct disturbances *found)
{
    struct service_history service = {seen, name, watched_should_respond(&seen->requests, how), 0};

    while (service.balancer_up_index < seen->count &&
           seen->observations[service.balancer_up_index].balancer != WATCH_BALANCER_ANSWERS)
        service.balancer_up_index++;
    for (size_t first = 0, end; first < seen->count; first = end + 1) {
        for (end = first; end < seen->count && is_unhealthy(&service, end);)
            end++;
        if (end > first && !only_grew(&service, first, end))
            add_service(&service, first, end, end_ms, found);
    }
}

/* ---- load */

/* Return the bucket in which a request's outcome was decided. For a hung request, that is when it
 * was sent. */
static size_t bucket_of(const struct load_stats_request *request)
{
    uint64_t us = request->due_us + (request->outcome == LOAD_STATS_HUNG ? 0 : request->latency_us);

    return us / 1000 / LOAD_STATS_BUCKET_MS;
}

/* Returns whether the load lost requests up to its end; if so, that is the last disturbance
 * added. */
static bool find_losses(const struct load_stats *stats, const char *cause, unsigned end_ms,
                        struct disturbances *found)
{
    size_t count = end_ms / LOAD_STATS_BUCKET_MS + 1, last = 0, last_lost = 0;
    bool *has_lost = mem_new_array(bool, count);
    struct disturbance *disturbance = NULL;

    for (size_t i = 0; i < stats->count; i++) {
        const struct load_stats_request *request = &stats->requests[i];
        size_t bucket = bucket_of(request) < count ? bucket_of(request) : count - 1;

        has_lost[bucket] |=
            !load_stats_is_answered(request) && request->outcome != LOAD_STATS_UNSENT;
        last = bucket > last ? bucket : last;
    }
    for (size_t i = 0; i < count; i++) {
        unsigned until_ms = (unsigned)(i + 1) * LOAD_STATS_BUCKET_MS;

        if (!has_lost[i])
            continue;
        if (!disturbance || last_lost + 1 < i) {
            disturbance = add(found, until_ms < end_ms ? until_ms : end_ms, 0);
            snprintf(disturbance->cause, sizeof disturbance->cause, "%s", cause);
        }
        disturbance->until_ms = until_ms < end_ms ? until_ms : end_ms;
        last_lost = i;
    }
    free(has_lost);
    return disturbance && last - last_lost < LOSING_BUCKETS;
}

/* Return whether one of the shortages coincided with the end of the loss. */
static bool was_watched(const struct disturbance *shortages, size_t count,
                        const struct disturbance *loss)
{
    const unsigned near_ms = LOSING_BUCKETS * LOAD_STATS_BUCKET_MS;

    for (const struct disturbance *disturbance = shortages; disturbance < shortages + count;
         disturbance++)
        if (disturbance->from_ms <= loss->until_ms + near_ms &&
            disturbance->until_ms + near_ms >= loss->until_ms)
            return true;
    return false;
}

/* Return the earliest end of the faults that were active at `at_ms`: `at_ms` itself if there were
 * none, or INT64_MAX if none of them ended. */
static int64_t first_fault_end_ms(const json_t *fault_log, int64_t at_ms)
{
    int64_t first_end_ms = INT64_MAX;
    bool is_any_active = false;
    const json_t *fault;
    size_t i;

    json_array_foreach(json_object_get(fault_log, "faults"), i, fault)
    {
        int64_t ended_ms =
            json_object_get(fault, "endedMs") ? reply_number(fault, "endedMs") : INT64_MAX;

        if (reply_number(fault, "beganMs") > at_ms || ended_ms < at_ms)
            continue;
        is_any_active = true;
        first_end_ms = ended_ms < first_end_ms ? ended_ms : first_end_ms;
    }
    return is_any_active ? first_end_ms : at_ms;
}

/* Extend a loss that was no longer measured to `until_ms`. */
static void extend_loss(struct disturbance *loss, int64_t until_ms, unsigned end_ms)
{
    loss->is_ongoing = until_ms >= end_ms;
    if (until_ms > loss->until_ms)
        loss->until_ms = loss->is_ongoing ? end_ms : (unsigned)until_ms;
}

/* ---- combining the results */

/* A `fail` without an error is a normal response, such as that of a cas whose value has changed. A
 * successful read may be slow because it is large. */
static bool is_disturbed(const struct op_record *op)
{
    if (op->outcome == OP_INFO || (op->outcome == OP_FAIL && op->error))
        return true;
    return op->latency_us > SLOW_OPERATION_US && (op->kind != OP_READ || op->outcome != OP_OK);
}

/* The caller frees the result. */
static struct load_stats as_requests(const struct op_history *history, unsigned end_ms)
{
    bool ran_to_the_end = history->off_us / 1000 + SLOW_OPERATION_US / 1000 >= end_ms;
    struct load_stats stats = {.off_us = ran_to_the_end ? 0 : history->off_us};

    for (const struct op_record *op = history->ops; op < history->ops + history->count; op++)
        if (op->outcome != OP_OPEN || is_disturbed(op))
            load_stats_add(
                &stats, (struct load_stats_request){
                            .due_us = op->invoked_us,
                            .latency_us = (uint32_t)MIN(op->latency_us, UINT32_MAX),
                            .outcome = is_disturbed(op) ? LOAD_STATS_ERROR : LOAD_STATS_FIRST_TRY});
    return stats;
}

/* The service's shortages are the `shortages` disturbances from index `first` on. */
static void find_for_load(const struct watched *watched, const struct timeline *timeline,
                          const struct load_stats *stats, const char *cause, size_t first,
                          size_t shortages, struct disturbances *found)
{
    int64_t off_ms = timeline->start_ms + (int64_t)(stats->off_us / 1000);
    struct disturbance *loss;

    if (!find_losses(stats, cause, watched->end_ms, found))
        return;
    loss = &found->all[found->count - 1];
    if (stats->off_us == 0) {
        extend_loss(loss, watched->end_ms, watched->end_ms);
        return;
    }
    if (was_watched(found->all + first, shortages, loss))
        return;
    extend_loss(loss, first_fault_end_ms(watched->fault_log, off_ms) - timeline->start_ms,
                watched->end_ms);
    snprintf(loss->cause, sizeof loss->cause, "%s until its load was switched off", cause);
}

static void find_for_service(const struct watched *watched, const struct timeline *timeline,
                             const struct scenario *scenario, size_t service,
                             struct disturbances *found)
{
    const char *name = scenario->services[service];
    scope(text_free) char *lost = mem_format("%s lost requests", name);
    scope(text_free) char *failed = mem_format("operations on %s failed or hung", name);
    struct load_stats operations = as_requests(&timeline->operations[service], watched->end_ms);
    size_t first = found->count, shortages;

    find_shortages(&watched->services[service], name, &scenario->uses[service].watch,
                   watched->end_ms, found);
    shortages = found->count - first;
    find_for_load(watched, timeline, &timeline->stats[service], lost, first, shortages, found);
    find_for_load(watched, timeline, &operations, failed, first, shortages, found);
    load_stats_fini(&operations);
}

struct disturbances disturbances_find(const struct scenario *scenario,
                                      const struct watched *watched,
                                      const struct timeline *timeline)
{
    struct disturbances found = {0};

    find_leaderless(watched, &found);
    for (size_t i = 0; i < scenario->service_count; i++)
        find_for_service(watched, timeline, scenario, i, &found);
    return found;
}

void disturbances_fini(struct disturbances *disturbances)
{
    free(disturbances->all);
    *disturbances = (struct disturbances){0};
}

/* A disturbance that started before a fault and was over by the first poll after it is not
 * attributed to that fault. */
static bool is_attributable(const struct disturbance *disturbance, unsigned from_ms,
                            unsigned until_ms)
{
    if (disturbance->from_ms >= from_ms)
        return disturbance->from_ms <= until_ms;
    return disturbance->is_ongoing || disturbance->until_ms > from_ms + NEXT_POLL_MS;
}

struct recovery recovery_of(const struct disturbances *disturbances, unsigned from_ms,
                            unsigned until_ms)
{
    const struct disturbance *last = NULL;

    for (size_t i = 0; i < disturbances->count; i++) {
        const struct disturbance *disturbance = &disturbances->all[i];

        if (is_attributable(disturbance, from_ms, until_ms) && (!last || !last->is_ongoing) &&
            (!last || disturbance->is_ongoing || disturbance->until_ms > last->until_ms))
            last = disturbance;
    }
    if (!last)
        return (struct recovery){RECOVERY_UNDISTURBED, until_ms - from_ms, NULL};
    return (struct recovery){last->is_ongoing ? RECOVERY_UNRECOVERED : RECOVERY_RECOVERED,
                             last->until_ms - from_ms, last->cause};
}
