#include "server/lab/report/recovery.h"

#include <stdio.h>

#include "proto/base/mem.h"
#include "server/cli/reply.h"

enum {
    SEEN_MS = 100,      /* A request that is open for this long is taken to have met its fault. */
    NEXT_LOOK_MS = 150, /* The next look at something that is amiss comes within this time. */
    LOSING_BUCKETS = 3, /* A load that lost requests this near to its end is still losing. */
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
        int before = i > 0 ? watched->looks[i - 1].leader : 0, now = watched->looks[i].leader;
        struct disturbance *one;
        size_t next = i;

        /* An election may be over between two looks. */
        if (before < 0 || (now >= 0 && (i == 0 || now == before)))
            continue;
        while (next < watched->count && watched->looks[next].leader < 0)
            next++;
        one = add(found, watched->looks[i].at_ms,
                  next < watched->count ? watched->looks[next].at_ms : watched->end_ms);
        one->lasts = next == watched->count;
        snprintf(one->cause, sizeof one->cause, "no manager led");
    }
}

/* ---- services */

struct judged {
    const struct watched_service *seen;
    const char *name;
    bool speaks_http;
    size_t balanced; /* The first look at which its load balancer answered. */
};

static unsigned good_tasks(const struct judged *service, size_t index)
{
    const struct service_look *look = &service->seen->looks[index];

    return service->speaks_http ? look->running - look->failing - look->starting : look->running;
}

static bool balancer_fails(const struct judged *service, size_t index)
{
    return index > service->balanced &&
           service->seen->looks[index].balancer == WATCH_BALANCER_FAILS;
}

static bool is_amiss(const struct judged *service, size_t index)
{
    return good_tasks(service, index) < service->seen->looks[index].wanted ||
           balancer_fails(service, index);
}

/* Whether the service only waited for more tasks in these looks, and got them. */
static bool only_grew(const struct judged *service, size_t first, size_t end)
{
    const struct service_look *looks = service->seen->looks;

    if (first == 0 || end == service->seen->count || looks[first - 1].wanted == 0 ||
        looks[first].wanted <= looks[first - 1].wanted)
        return false;
    for (size_t i = first; i < end; i++)
        if (good_tasks(service, i) < good_tasks(service, i - 1) || balancer_fails(service, i))
            return false;
    return true;
}

static void add_service(const struct judged *service, size_t first, size_t end, unsigned end_ms,
                        struct disturbances *found)
{
    const struct service_look *looks = service->seen->looks;
    unsigned seen_ms = looks[first].at_ms + SEEN_MS, good = good_tasks(service, end - 1);
    bool lasts = end == service->seen->count;
    struct disturbance *one =
        add(found, looks[first].done_ms < seen_ms ? looks[first].done_ms : seen_ms,
            lasts ? end_ms : looks[end].done_ms);

    one->lasts = lasts;
    if (good >= looks[end - 1].wanted)
        snprintf(one->cause, sizeof one->cause, "the load balancer of %s did not answer",
                 service->name);
    else
        snprintf(one->cause, sizeof one->cause, "%u of %u tasks of %s %s", good,
                 looks[end - 1].wanted, service->name, service->speaks_http ? "answered" : "ran");
}

static void find_shortages(const struct watched_service *seen, const char *name, unsigned end_ms,
                           struct disturbances *found)
{
    struct judged service = {seen, name, seen->requests.to_tasks > seen->requests.tasks_failed, 0};

    while (service.balanced < seen->count &&
           seen->looks[service.balanced].balancer != WATCH_BALANCER_ANSWERS)
        service.balanced++;
    for (size_t first = 0, end; first < seen->count; first = end + 1) {
        for (end = first; end < seen->count && is_amiss(&service, end);)
            end++;
        if (end > first && !only_grew(&service, first, end))
            add_service(&service, first, end, end_ms, found);
    }
}

/* ---- load */

/* The bucket in which a request has met its fate. One that hung met it when it was sent. */
static size_t bucket_of(const struct tally_request *request)
{
    uint64_t us = request->due_us + (request->outcome == TALLY_HUNG ? 0 : request->took_us);

    return us / 1000 / TALLY_BUCKET_MS;
}

/* Returns whether the load lost requests up to its end. That is the last disturbance then. */
static bool find_losses(const struct tally *tally, const char *name, unsigned end_ms,
                        struct disturbances *found)
{
    size_t count = end_ms / TALLY_BUCKET_MS + 1, last = 0, last_lost = 0;
    bool *has_lost = mem_new_array(bool, count);
    struct disturbance *one = NULL;

    for (size_t i = 0; i < tally->count; i++) {
        const struct tally_request *request = &tally->requests[i];
        size_t bucket = bucket_of(request) < count ? bucket_of(request) : count - 1;

        has_lost[bucket] |= !tally_is_answered(request) && request->outcome != TALLY_UNSENT;
        last = bucket > last ? bucket : last;
    }
    for (size_t i = 0; i < count; i++) {
        unsigned until_ms = (unsigned)(i + 1) * TALLY_BUCKET_MS;

        if (!has_lost[i])
            continue;
        if (!one || last_lost + 1 < i) {
            one = add(found, until_ms < end_ms ? until_ms : end_ms, 0);
            snprintf(one->cause, sizeof one->cause, "%s lost requests", name);
        }
        one->until_ms = until_ms < end_ms ? until_ms : end_ms;
        last_lost = i;
    }
    free(has_lost);
    return one && last - last_lost < LOSING_BUCKETS;
}

/* Whether one of the shortages was there when the loss ended. */
static bool was_watched(const struct disturbance *shortages, size_t count,
                        const struct disturbance *loss)
{
    const unsigned near_ms = LOSING_BUCKETS * TALLY_BUCKET_MS;

    for (const struct disturbance *one = shortages; one < shortages + count; one++)
        if (one->from_ms <= loss->until_ms + near_ms && one->until_ms + near_ms >= loss->until_ms)
            return true;
    return false;
}

/* When the first of the faults ended that were in force at a time. That time itself if there was
 * none; INT64_MAX if all of them stayed. */
static int64_t first_relief_ms(const json_t *fault_log, int64_t at_ms)
{
    int64_t relief_ms = INT64_MAX;
    bool is_any_in_force = false;
    const json_t *fault;
    size_t i;

    json_array_foreach(json_object_get(fault_log, "faults"), i, fault)
    {
        int64_t ended_ms =
            json_object_get(fault, "endedMs") ? reply_number(fault, "endedMs") : INT64_MAX;

        if (reply_number(fault, "beganMs") > at_ms || ended_ms < at_ms)
            continue;
        is_any_in_force = true;
        relief_ms = ended_ms < relief_ms ? ended_ms : relief_ms;
    }
    return is_any_in_force ? relief_ms : at_ms;
}

/* Let a loss that nothing measured any more go on until then. */
static void prolong(struct disturbance *loss, int64_t until_ms, unsigned end_ms)
{
    loss->lasts = until_ms >= end_ms;
    if (until_ms > loss->until_ms)
        loss->until_ms = loss->lasts ? end_ms : (unsigned)until_ms;
}

/* ---- all together */

static void find_of_service(const struct watched *watched, const struct account *account,
                            size_t service, const char *name, struct disturbances *found)
{
    const struct tally *tally = &account->tallies[service];
    int64_t off_ms = account->began_ms + (int64_t)(tally->off_us / 1000);
    size_t first = found->count, shortages;
    struct disturbance *loss;

    find_shortages(&watched->services[service], name, watched->end_ms, found);
    shortages = found->count - first;
    if (!find_losses(tally, name, watched->end_ms, found))
        return;
    loss = &found->all[found->count - 1];
    if (tally->off_us == 0) {
        prolong(loss, watched->end_ms, watched->end_ms);
        return;
    }
    if (was_watched(found->all + first, shortages, loss))
        return;
    prolong(loss, first_relief_ms(watched->fault_log, off_ms) - account->began_ms, watched->end_ms);
    snprintf(loss->cause, sizeof loss->cause, "%s lost requests until its load was off", name);
}

struct disturbances disturbances_find(const struct scenario *scenario,
                                      const struct watched *watched, const struct account *account)
{
    struct disturbances found = {0};

    find_leaderless(watched, &found);
    for (size_t i = 0; i < scenario->service_count; i++)
        find_of_service(watched, account, i, scenario->services[i], &found);
    return found;
}

void disturbances_fini(struct disturbances *disturbances)
{
    free(disturbances->all);
    *disturbances = (struct disturbances){0};
}

/* What was amiss before a fault, and no more at the first look after it, is not the fault's. */
static bool concerns(const struct disturbance *one, unsigned from_ms, unsigned until_ms)
{
    if (one->from_ms >= from_ms)
        return one->from_ms <= until_ms;
    return one->lasts || one->until_ms > from_ms + NEXT_LOOK_MS;
}

struct recovery recovery_of(const struct disturbances *disturbances, unsigned from_ms,
                            unsigned until_ms)
{
    const struct disturbance *last = NULL;

    for (size_t i = 0; i < disturbances->count; i++) {
        const struct disturbance *one = &disturbances->all[i];

        if (concerns(one, from_ms, until_ms) && (!last || !last->lasts) &&
            (!last || one->lasts || one->until_ms > last->until_ms))
            last = one;
    }
    if (!last)
        return (struct recovery){RECOVERY_UNDISTURBED, until_ms - from_ms, NULL};
    return (struct recovery){last->lasts ? RECOVERY_UNRECOVERED : RECOVERY_RECOVERED,
                             last->until_ms - from_ms, last->cause};
}
