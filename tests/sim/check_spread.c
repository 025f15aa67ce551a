/*
 * L3: the tasks of a deployment are spread over zones, with counts within one of each other.
 *
 * Not every service is rebalanced when a zone comes back, so this applies only to deployments
 * placed in a stable cluster: those first seen in the quiet phase, after every ACTIVE worker was
 * connected at two inspections in a row, and while all still are. Every zone must also have had
 * capacity for all of the deployment's tasks, at its first inspection and the one before, because a
 * full zone does not block placement. They need no moves, so an eighth of the bound is a sufficient
 * timeout.
 *
 * An uneven deployment grows in its emptiest zones: a zone that was given tasks while the cluster
 * was stable has at most one more than any other.
 *
 * A task that rebalancing is moving counts only where its replacement is.
 *
 * A flapping worker counts as disconnected, because new tasks avoid it.
 *
 * Services with shared volumes are not checked, because they follow those.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/state.pb-c.h"
#include "server/base/mem.h"
#include "tests/sim/check_internal.h"

enum { ZONES_MAX = 16, ZONE_CHARS = 64 };

struct service_state {
    uint64_t deployment_seq;  /* The newest seen. */
    bool placed_while_stable; /* First seen while the cluster was stable. */
    uint64_t since_us;        /* Since when it has been skewed. */
    /* Whether `tasks` holds this deployment's counts from the previous inspection. */
    bool is_counted;
    uint64_t tasks[ZONES_MAX];
};

/* A worker, as of the previous inspection. */
struct before {
    struct fact row;
    char zone[ZONE_CHARS];
};

struct spread {
    struct checker checker;
    struct before *before;
    size_t before_count;
    struct idmap services;       /* struct service_state, by seq. */
    unsigned stable_inspections; /* Consecutive inspections at which all workers were connected. */
};

struct zone {
    const char *name;
    uint64_t tasks, capacity;
};

struct zones {
    struct zone items[ZONES_MAX];
    size_t count;
};

static void init(struct checker *checker)
{
    ((struct spread *)checker)->services.size = sizeof(struct service_state);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct spread *)checker)->services);
    free(((struct spread *)checker)->before);
}

static bool all_connected(const struct spread *s)
{
    const struct picture *picture = check_picture(&s->checker);

    for (size_t i = 0; i < picture->rows.worker_count; i++) {
        const struct fact *row = &picture->rows.workers[i];

        if (row->worker.status == STATE__WORKER_STATUS__WORKER_ACTIVE &&
            (!row->worker.connected || row->worker.flapping))
            return false;
    }
    return picture->quiet;
}

static struct zone *zone_of(struct zones *zones, const char *name)
{
    for (size_t i = 0; i < zones->count; i++)
        if (strcmp(zones->items[i].name, name) == 0)
            return &zones->items[i];
    if (zones->count == ZONES_MAX)
        return NULL;
    zones->items[zones->count] = (struct zone){.name = name};
    return &zones->items[zones->count++];
}

/* Return how many of the service's tasks would fit on a worker. */
static uint64_t capacity_of(const struct fact *worker, const struct fact *service)
{
    uint64_t by_cpu = UINT64_MAX, by_memory = UINT64_MAX;

    if (!row_has_capacity(worker, service->service.cpu, service->service.memory))
        return 0;
    if (service->service.cpu)
        by_cpu = (worker->worker.cpu - worker->worker.cpu_used) / service->service.cpu;
    if (service->service.memory)
        by_memory = (worker->worker.memory - worker->worker.memory_used) / service->service.memory;
    return by_cpu < by_memory ? by_cpu : by_memory;
}

static void zone_add(struct zones *zones, const char *name, uint64_t capacity)
{
    struct zone *zone = zone_of(zones, name);

    if (zone)
        zone->capacity =
            zone->capacity + capacity < capacity ? UINT64_MAX : zone->capacity + capacity;
}

static void count_zones(const struct seen_rows *rows, const struct fact *service,
                        struct zones *zones)
{
    for (size_t i = 0; i < rows->worker_count; i++) {
        const struct fact *worker = &rows->workers[i];
        uint64_t capacity = capacity_of(worker, service);

        if (capacity)
            zone_add(zones, worker->worker.zone, capacity);
    }
}

static void count_tasks(const struct picture *picture, const struct fact *service,
                        struct zones *zones)
{
    const struct seen_rows *rows = &picture->rows;

    for (size_t i = 0; i < rows->task_count; i++) {
        const struct fact *task = &rows->tasks[i];
        const struct fact *worker;
        struct zone *zone;

        if (task->task.service_seq != service->service.seq ||
            task->task.deployment_seq != service->service.deployment_seq ||
            task->task.desired_stopped || task->task.leaving ||
            task->task.state == STATE__TASK_STATE__TASK_STOPPED)
            continue;
        worker = picture_worker_row(picture, task->task.worker_seq);
        zone = worker ? zone_of(zones, worker->worker.zone) : NULL;
        if (zone)
            zone->tasks++;
    }
}

/* Compare the emptiest zone that has capacity for all tasks with the fullest zone. */
static bool is_skewed(const struct zones *zones, const struct fact *service,
                      const struct zone **out_emptiest, const struct zone **out_full)
{
    *out_emptiest = *out_full = NULL;
    for (size_t i = 0; i < zones->count; i++) {
        const struct zone *zone = &zones->items[i];

        if (zone->capacity >= service->service.desired &&
            (!*out_emptiest || zone->tasks < (*out_emptiest)->tasks))
            *out_emptiest = zone;
        if (!*out_full || zone->tasks > (*out_full)->tasks)
            *out_full = zone;
    }
    return *out_emptiest && (*out_full)->tasks > (*out_emptiest)->tasks + 1;
}

/* Fail if the service was given tasks in a zone that already had more than another. Zones are in
 * worker order, which is the same at each inspection. */
static void check_new_tasks(struct spread *s, struct service_state *state,
                            const struct fact *service, bool has_capacity)
{
    const struct seen_rows *rows = &check_picture(&s->checker)->rows;
    const struct zone *emptiest = NULL, *grown = NULL;
    struct zones zones = {.count = 0};
    /* A task that is missing may have ended after its zone grew, which the counts do not show. */
    bool has_shrunk =
        service->service.running + service->service.pending < service->service.desired;

    for (size_t i = 0; i < rows->worker_count; i++)
        zone_add(&zones, rows->workers[i].worker.zone, 0);
    count_tasks(check_picture(&s->checker), service, &zones);
    for (size_t i = 0; i < zones.count; i++) {
        const struct zone *zone = &zones.items[i];

        has_shrunk = has_shrunk || zone->tasks < state->tasks[i];
        if (!emptiest || zone->tasks < emptiest->tasks)
            emptiest = zone;
        if (zone->tasks > state->tasks[i] && (!grown || zone->tasks > grown->tasks))
            grown = zone;
    }
    if (state->is_counted && has_capacity && !has_shrunk && grown &&
        grown->tasks > emptiest->tasks + 1)
        check_fail(&s->checker,
                   "service %s was given tasks in zone %s, where it has %" PRIu64
                   " now, and has %" PRIu64 " in zone %s",
                   service->service.name, grown->name, grown->tasks, emptiest->tasks,
                   emptiest->name);
    for (size_t i = 0; i < zones.count; i++)
        state->tasks[i] = zones.items[i].tasks;
    state->is_counted = s->stable_inspections > 2;
}

static bool is_checked(const struct spread *s, const struct service_state *state,
                       const struct fact *service)
{
    return state->placed_while_stable && s->stable_inspections > 0 && service->service.ports == 0 &&
           service->service.status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
           service->service.running == service->service.desired && service->service.pending == 0 &&
           service->service.older == 0;
}

/* Return whether every zone with workers has capacity for all of the service's tasks, both now and
 * at the previous inspection. */
static bool all_zones_have_capacity(const struct spread *s, const struct fact *service)
{
    const struct seen_rows *rows = &check_picture(&s->checker)->rows;
    struct zones now = {.count = 0}, then = {.count = 0};
    bool enough = s->before_count == rows->worker_count;

    for (size_t i = 0; i < rows->worker_count && enough; i++) {
        zone_add(&now, rows->workers[i].worker.zone, capacity_of(&rows->workers[i], service));
        zone_add(&then, s->before[i].zone, capacity_of(&s->before[i].row, service));
    }
    for (size_t i = 0; i < now.count; i++)
        enough = enough && now.items[i].capacity >= service->service.desired;
    for (size_t i = 0; i < then.count; i++)
        enough = enough && then.items[i].capacity >= service->service.desired;
    return enough;
}

static void save_workers(struct spread *s)
{
    const struct seen_rows *rows = &check_picture(&s->checker)->rows;

    s->before = mem_resize(s->before, rows->worker_count + 1, sizeof *s->before);
    s->before_count = rows->worker_count;
    for (size_t i = 0; i < rows->worker_count; i++) {
        s->before[i].row = rows->workers[i];
        snprintf(s->before[i].zone, ZONE_CHARS, "%s", rows->workers[i].worker.zone);
    }
}

static void on_service(struct spread *s, const struct fact *service)
{
    struct service_state *state =
        idmap_find_or_add(&s->services, id_of_number(service->service.seq));
    struct zones zones = {.count = 0};
    const struct zone *emptiest = NULL, *full = NULL;
    bool skewed = false, late;

    if (state->deployment_seq != service->service.deployment_seq)
        *state = (struct service_state){.deployment_seq = service->service.deployment_seq,
                                        .placed_while_stable = s->stable_inspections > 2 &&
                                                               all_zones_have_capacity(s, service)};
    check_new_tasks(s, state, service,
                    s->stable_inspections > 2 && all_zones_have_capacity(s, service));
    if (s->stable_inspections == 0)
        state->placed_while_stable = false;
    if (is_checked(s, state, service)) {
        count_zones(&check_picture(&s->checker)->rows, service, &zones);
        count_tasks(check_picture(&s->checker), service, &zones);
        skewed = is_skewed(&zones, service, &emptiest, &full);
    }
    late = check_overdue(&s->checker, &state->since_us, skewed,
                         check_configuration(&s->checker)->desired_ms / 8);
    if (late && emptiest && full)
        check_fail(&s->checker,
                   "service %s has %" PRIu64 " tasks in zone %s and %" PRIu64
                   " in zone %s, since %" PRIu64 " us",
                   service->service.name, full->tasks, full->name, emptiest->tasks, emptiest->name,
                   state->since_us);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct spread *s = (struct spread *)checker;
    const struct seen_rows *rows = &check_picture(checker)->rows;

    if (fact->at.some)
        return;
    s->stable_inspections = all_connected(s) ? s->stable_inspections + 1 : 0;
    for (size_t i = 0; i < rows->service_count; i++)
        if (!rows->services[i].service.tied)
            on_service(s, &rows->services[i]);
    save_workers(s);
}

const struct checker_type check_spread = {
    .name = "L3",
    .size = sizeof(struct spread),
    .kinds = FACT_BIT(FACT_SCAN_DONE),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
