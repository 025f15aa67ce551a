#include "scheduler/service/zone_balance.h"

#include <stdlib.h>
#include <string.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/placement/place_group.h"
#include "scheduler/view/in_flight.h"
#include "scheduler/view/worker_class.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"

enum {
    MOVES_MIN = 2, /* Tasks to move at a time: a twentieth of the service, within these limits. */
    MOVES_MAX = 50,
    MOVES_DIVISOR = 20,
};

/* ---- zones that accept tasks */

static void count_available(struct cluster *cluster, uint32_t zone, int by)
{
    if (zone >= cluster->available_count) {
        cluster->available = mem_resize(cluster->available, zone + 1, sizeof *cluster->available);
        while (cluster->available_count <= zone)
            cluster->available[cluster->available_count++] = 0;
    }
    cluster->available[zone] += (uint32_t)by;
}

static bool accepts_tasks(const struct cluster *cluster, uint32_t zone)
{
    return zone < cluster->available_count && cluster->available[zone] > 0;
}

/* A zone has returned, so the counts no longer show whether an earlier move helped. */
static void reset_and_queue_services(struct view *view, const struct cluster *cluster)
{
    struct service *service;

    for (size_t at = 0; (service = seqmap_next(&view->services, &at));) {
        if (service->cluster != cluster || !service->balances)
            continue;
        service->uneven.check_ms = 0;
        service->uneven.before = 0;
        work_queue_add(view, service);
    }
}

/* Queue all services that rebalance, since one may now be able to run in a new zone. */
static void queue_services(struct view *view, const struct cluster *cluster)
{
    struct service *service;

    for (size_t at = 0; (service = seqmap_next(&view->services, &at));)
        if (service->cluster == cluster && service->balances)
            work_queue_add(view, service);
}

void balance_on_worker_changed(struct view *view, struct worker *worker)
{
    struct cluster *cluster = worker->cluster;
    bool is_available = cluster && worker->active && worker->connected;

    if (worker->available_in && (!is_available || worker->available_in != cluster ||
                                 worker->available_zone != worker->class->zone)) {
        count_available(worker->available_in, worker->available_zone, -1);
        worker->available_in = NULL;
    }
    if (!is_available || worker->available_in)
        return;
    worker->available_in = cluster;
    worker->available_zone = worker->class->zone;
    count_available(cluster, worker->class->zone, 1);
    if (cluster->available[worker->class->zone] == 1)
        reset_and_queue_services(view, cluster);
    else if (cluster->availability_differs)
        queue_services(view, cluster);
}

void balance_cluster_fini(struct cluster *cluster)
{
    free(cluster->available);
}

/* ---- measuring imbalance */

struct zone_counts {
    const struct view *view;
    const struct service *service;
    uint32_t *tasks; /* Indexed by zone, as are the next two fields. */
    bool *accepts;   /* The zone can accept more tasks of the service. */
    bool *fixed;     /* No task there may be moved. */
};

bool balance_may_move(const struct task *task, uint64_t now_ms)
{
    return task->phase == VIEW_TASK_RUNNING && !task_leaves(task) &&
           task->protected_until_ms <= now_ms;
}

static void zone_counts_init(struct zone_counts *zone_counts, const struct view *view,
                             const struct service *service)
{
    *zone_counts = (struct zone_counts){.view = view, .service = service};
    zone_counts->tasks = mem_new_array(uint32_t, view->zone_count);
    zone_counts->fixed = mem_new_array(bool, view->zone_count);
    zone_counts->accepts = mem_new_array(bool, view->zone_count);
    for (size_t i = 0; i < view->zone_count; i++)
        zone_counts->accepts[i] = accepts_tasks(service->cluster, (uint32_t)i);
    list_each (link, &service->primary->tasks) {
        const struct task *task = list_entry(link, struct task, link);

        zone_counts->tasks[task->worker->class->zone] += task->phase == VIEW_TASK_RUNNING;
    }
}

static void zone_counts_fini(struct zone_counts *zone_counts)
{
    free(zone_counts->tasks);
    free(zone_counts->fixed);
    free(zone_counts->accepts);
}

/* Exclude zones that cannot run this service because of its capacity providers and constraints. */
static void zone_counts_narrow(struct zone_counts *zone_counts)
{
    struct cluster *cluster = zone_counts->service->cluster;
    size_t left = 0;

    for (size_t i = 0; i < zone_counts->view->zone_count; i++) {
        left += zone_counts->accepts[i];
        zone_counts->accepts[i] = false;
    }
    for (size_t i = 0; i < cluster->worker_count && left > 0; i++) {
        const struct worker *worker = cluster->workers[i];
        bool *accepts = &zone_counts->accepts[worker->class->zone];

        if (*accepts || !filter_is_eligible(zone_counts->view, zone_counts->service, worker))
            continue;
        *accepts = true;
        left--;
    }
    if (left > 0)
        cluster->availability_differs = true;
}

static bool is_relevant(const struct zone_counts *zone_counts, size_t zone)
{
    return zone_counts->tasks[zone] > 0 || zone_counts->accepts[zone];
}

/* Return the difference between the fullest zone and the emptiest zone that accepts tasks. */
static uint32_t difference(const struct zone_counts *zone_counts)
{
    uint32_t max = 0, min = UINT32_MAX;

    for (size_t i = 0; i < zone_counts->view->zone_count; i++) {
        if (zone_counts->tasks[i] > max)
            max = zone_counts->tasks[i];
        if (zone_counts->accepts[i] && zone_counts->tasks[i] < min)
            min = zone_counts->tasks[i];
    }
    return max > min ? max - min : 0;
}

/* Return the sum of squares, which decreases with each move to a zone with at least two fewer
 * tasks. */
static uint64_t unevenness(const struct zone_counts *zone_counts)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < zone_counts->view->zone_count; i++)
        sum += (uint64_t)zone_counts->tasks[i] * zone_counts->tasks[i];
    return sum;
}

/* ---- events */

/* Return the next zone in name order. zone_count marks both the start and the end. */
static size_t next_zone(const struct zone_counts *zone_counts, size_t after)
{
    const struct view *view = zone_counts->view;
    size_t best = view->zone_count;

    for (size_t i = 0; i < view->zone_count; i++)
        if (is_relevant(zone_counts, i) &&
            (after == view->zone_count || strcmp(view->zones[i], view->zones[after]) > 0) &&
            (best == view->zone_count || strcmp(view->zones[i], view->zones[best]) < 0))
            best = i;
    return best;
}

/* "4 tasks in us-east-1a, 0 tasks in us-east-1b" */
static void add_zones(const struct zone_counts *zone_counts, struct buffer *out)
{
    const struct view *view = zone_counts->view;
    const char *separator = "";

    for (size_t zone = view->zone_count;
         (zone = next_zone(zone_counts, zone)) < view->zone_count;) {
        buffer_append_format(out, "%s%u tasks in %s", separator, zone_counts->tasks[zone],
                             view->zones[zone]);
        separator = ", ";
    }
}

/* Format an event. The caller frees the result. */
static char *format_event(const struct zone_counts *zone_counts, const char *verdict,
                          const char *end)
{
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_format(&text, "(service %s) %s with ", zone_counts->service->name, verdict);
    add_zones(zone_counts, &text);
    buffer_append_text(&text, end);
    return mem_string(buffer_text(&text));
}

static void report_balanced(struct view *view, struct service *service,
                            const struct zone_counts *zone_counts, struct plan *plan)
{
    struct plan_item *item;

    if (service->uneven.reported) {
        item = plan_add(plan, PLAN_NOTE, service->seq, flight_begin(view, service, NULL)->token);
        plan_item_add_event(item, format_event(zone_counts, "is AZ balanced", "."));
        item->steady = service->steady;
    }
    service->uneven = (struct uneven){0};
}

/* ---- tasks to move */

/* Return the fullest zone that has a movable task. */
static size_t fullest(const struct zone_counts *zone_counts)
{
    size_t best = zone_counts->view->zone_count;

    for (size_t i = 0; i < zone_counts->view->zone_count; i++)
        if (!zone_counts->fixed[i] && zone_counts->tasks[i] > 0 &&
            (best == zone_counts->view->zone_count ||
             zone_counts->tasks[i] > zone_counts->tasks[best]))
            best = i;
    return best;
}

static bool is_chosen(const uint64_t *seqs, size_t count, uint64_t seq)
{
    while (count > 0)
        if (seqs[--count] == seq)
            return true;
    return false;
}

/* Return the seq of the newest task on the zone's fullest worker, or 0 if there is none. */
static uint64_t pick_task(const struct zone_counts *zone_counts, size_t zone, uint64_t now_ms,
                          const uint64_t *chosen, size_t count)
{
    const struct task *best = NULL;

    list_each (link, &zone_counts->service->primary->tasks) {
        const struct task *task = list_entry(link, struct task, link);

        if (task->worker->class->zone != zone || !balance_may_move(task, now_ms) ||
            is_chosen(chosen, count, task->seq))
            continue;
        if (!best || task_moves_before(task, best))
            best = task;
    }
    return best ? best->seq : 0;
}

/* Place this many new tasks as a trial. */
static void try_places(struct view *view, struct service *service, uint64_t now_ms, size_t count,
                       struct place_result *out)
{
    struct place_group group = place_group_of(service->primary, now_ms, count);

    group.never_avoided = !filter_avoids_all(view, &group);
    place_by_shares(view, &group, &service->shares, out);
    view_release(view, out->token, 0);
}

/* Choose a task to move for each placement that makes the zones more even. The caller frees the
 * result. */
static uint64_t *choose(struct zone_counts *zone_counts, const struct place_result *places,
                        uint64_t now_ms, size_t *out_count)
{
    uint64_t *seqs = mem_new_array(uint64_t, places->placed + 1);
    size_t count = 0;

    while (count < places->placed) {
        const struct worker *worker =
            seqmap_get(&zone_counts->view->workers, places->workers[count]);
        size_t from = fullest(zone_counts);

        if (from == zone_counts->view->zone_count ||
            zone_counts->tasks[from] < zone_counts->tasks[worker->class->zone] + 2)
            break;
        seqs[count] = pick_task(zone_counts, from, now_ms, seqs, count);
        if (seqs[count] == 0) {
            zone_counts->fixed[from] = true;
            continue;
        }
        zone_counts->tasks[from]--;
        zone_counts->tasks[worker->class->zone]++;
        count++;
    }
    *out_count = count;
    return seqs;
}

uint64_t balance_headroom(const struct service *service)
{
    uint64_t desired = service->desired_count;

    return service->maximum_percent > 100 ? desired * (service->maximum_percent - 100) / 100 : 0;
}

static size_t moves_at_a_time(const struct service *service)
{
    size_t part = service->desired_count / MOVES_DIVISOR, headroom = balance_headroom(service);

    if (part < MOVES_MIN)
        part = MOVES_MIN;
    if (part > MOVES_MAX)
        part = MOVES_MAX;
    return part < headroom ? part : headroom;
}

/* Whether the last move did not help. */
static bool was_ineffective(const struct service *service, const struct zone_counts *zone_counts)
{
    const struct uneven *uneven = &service->uneven;

    return uneven->before > 0 && uneven->desired_count == service->desired_count &&
           unevenness(zone_counts) >= uneven->before;
}

static void move(struct view *view, struct service *service, uint64_t now_ms,
                 struct zone_counts *zone_counts, struct plan *plan)
{
    struct uneven *uneven = &service->uneven;
    uint64_t before = unevenness(zone_counts);
    char *text = format_event(zone_counts, "is not AZ balanced", ". AZ Rebalancing in progress.");
    struct place_result places;
    struct plan_item *item;
    uint64_t *seqs;
    size_t count;

    try_places(view, service, now_ms, moves_at_a_time(service), &places);
    seqs = choose(zone_counts, &places, now_ms, &count);
    place_result_fini(&places);
    if (count == 0) {
        free(seqs);
        free(text);
        return;
    }
    item = plan_add(plan, PLAN_MOVE, service->seq, flight_begin(view, service, NULL)->token);
    item->seqs = seqs;
    item->count = count;
    item->reason = uneven->reported ? mem_string("") : mem_string(text);
    free(text);
    uneven->reported = true;
    uneven->before = before;
    uneven->desired_count = service->desired_count;
    uneven->check_ms = now_ms; /* Check again as soon as the service is steady. */
}

bool balance_is_moving(const struct service *service)
{
    uint32_t moving = 0, older = 0;

    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);

        moving += deployment->moving;
        older += deployment->leaving_count[VIEW_TASK_PENDING] +
                 deployment->leaving_count[VIEW_TASK_RUNNING];
        if (deployment != service->primary)
            older += deployment->count[VIEW_TASK_PENDING] + deployment->count[VIEW_TASK_RUNNING];
    }
    return moving > 0 && moving == older;
}

uint32_t balance_zones(struct view *view, struct service *service, uint64_t now_ms,
                       struct plan *plan)
{
    struct uneven *uneven = &service->uneven;
    struct zone_counts zone_counts;

    if (!service->balances || balance_headroom(service) == 0)
        return 0;
    if (now_ms < uneven->check_ms) {
        work_queue_add_at(view, service, uneven->check_ms);
        return 0;
    }
    zone_counts_init(&zone_counts, view, service);
    if (uneven->reported || difference(&zone_counts) >= 2)
        zone_counts_narrow(&zone_counts);
    if (difference(&zone_counts) < 2) {
        report_balanced(view, service, &zone_counts, plan);
    } else if (uneven->check_ms == 0) {
        uneven->check_ms = now_ms + BALANCE_DELAY_MS;
    } else if (was_ineffective(service, &zone_counts)) {
        uneven->before = 0;
        uneven->check_ms = now_ms + BALANCE_PAUSE_MS;
    } else {
        uneven->check_ms = now_ms + BALANCE_REPEAT_MS;
        move(view, service, now_ms, &zone_counts, plan);
    }
    if (uneven->check_ms > now_ms)
        work_queue_add_at(view, service, uneven->check_ms);
    zone_counts_fini(&zone_counts);
    return service->desired_count / 16 + 1;
}
