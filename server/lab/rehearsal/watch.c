#include "server/lab/rehearsal/watch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/control.h"
#include "server/lab/not_emulated.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/run_queue.h"
#include "server/lab/rehearsal/timeline.h"
#include "server/system/clock.h"

enum {
    TICK_MS = 10,
    LAB_INTERVAL_MS = 100,
    SERVICE_INTERVAL_MS = 200, /* Halved while the service waits for tasks. */
    WORKERS_INTERVAL_MS = 500, /* For each LAYOUT_WORKER_BATCH workers. */
    STATUS_TIMEOUT_MS = 1000,
    FAULT_LOG_TIMEOUT_MS = 10 * 1000,
};

struct watcher {
    struct watch *watch;
    size_t service;
    uv_thread_t thread;
};

struct watch {
    char *dir;
    char *endpoint;
    const struct scenario *scenario;
    int64_t start_ms;
    struct service_watch *services[SCENARIO_SERVICES_MAX];

    uv_thread_t thread; /* Polls the lab. */
    uv_thread_t workers_thread, stalls_thread;
    struct watcher watchers[SCENARIO_SERVICES_MAX];
    struct watched watched; /* Each part belongs to its thread until that thread exits. */

    uv_mutex_t lock; /* Guards `stopping`. */
    uv_cond_t changed;
    bool stopping;
};

/* ---- single polls */

/* Return NULL if the lab does not respond. The caller frees the result. */
static json_t *query_lab(const struct watch *watch, const char *command, unsigned timeout_ms)
{
    json_t *request = json_pack("{s:s}", "verb", command), *response = NULL, *content;

    control_request(watch->dir, request, timeout_ms, &response);
    content = json_incref(json_object_get(response, command));
    json_decref(request);
    json_decref(response);
    return content;
}

static void count_tasks(const struct layout *layout, const json_t *workers,
                        struct lab_observation *out)
{
    const json_t *worker;
    unsigned zone;
    size_t i;

    json_array_foreach(workers, i, worker)
    {
        if (layout_find_zone(layout, reply_text(worker, "zone"), &zone) == 0)
            out->tasks[zone] += (unsigned)reply_number(worker, "tasks");
    }
}

/* The lab still reports a stopped manager as leader until its own probe times out. */
static bool is_running(const json_t *managers, size_t node)
{
    return text_equals(reply_text(json_array_get(managers, node), "state"), "running");
}

struct lab_observation watch_poll_lab(const struct watch *watch)
{
    json_t *status = query_lab(watch, "status", STATUS_TIMEOUT_MS);
    struct lab_observation observation = {.at_ms = (unsigned)(timeline_now_ms() - watch->start_ms),
                                          .leader = -1};
    const char *leader = reply_text(status, "leader");
    size_t node;

    if (leader && layout_find(watch->scenario->layout, leader, &node) == 0 &&
        is_running(json_object_get(status, "managers"), node))
        observation.leader = (int)node;
    count_tasks(watch->scenario->layout, json_object_get(status, "workers"), &observation);
    json_decref(status);
    return observation;
}

struct service_observation watch_poll_service(struct watch *watch, size_t service)
{
    return service_watch_poll(watch->services[service], watch->start_ms);
}

static void add_service(struct watch *watch, size_t service)
{
    bool is_hollow = strcmp(watch->scenario->layout->options.runtime, "hollow") == 0;

    if (!watch->services[service])
        watch->services[service] = service_watch_new(watch->endpoint, is_hollow ? NULL : watch->dir,
                                                     watch->scenario, service);
}

struct watch *watch_new_manual(const char *dir, const char *endpoint,
                               const struct scenario *scenario)
{
    struct watch *watch = mem_new(struct watch);

    watch->dir = mem_string(dir);
    watch->endpoint = mem_string(endpoint);
    watch->scenario = scenario;
    for (size_t i = 0; i < scenario->service_count; i++)
        add_service(watch, i);
    return watch;
}

void watch_free(struct watch *watch)
{
    if (!watch)
        return;
    for (size_t i = 0; i < SCENARIO_SERVICES_MAX; i++)
        service_watch_free(watch->services[i]);
    free(watch->dir);
    free(watch->endpoint);
    free(watch);
}

/* ---- threads */

/* Sleep for `ms`, or until the watch is stopped. Returns whether it was stopped. */
static bool sleep_or_stop(struct watch *watch, unsigned ms)
{
    bool stopping;

    uv_mutex_lock(&watch->lock);
    if (!watch->stopping)
        uv_cond_timedwait(&watch->changed, &watch->lock, ms * UINT64_C(1000000));
    stopping = watch->stopping;
    uv_mutex_unlock(&watch->lock);
    return stopping;
}

static void record_lab(struct watch *watch)
{
    struct watched *watched = &watch->watched;
    const struct lab_observation *last =
        watched->count ? &watched->observations[watched->count - 1] : NULL;
    struct lab_observation observation = watch_poll_lab(watch);

    if (last && last->leader == observation.leader &&
        memcmp(last->tasks, observation.tasks, sizeof observation.tasks) == 0)
        return;
    watched->observations =
        mem_resize(watched->observations, watched->count + 1, sizeof observation);
    watched->observations[watched->count++] = observation;
}

static void watch_lab(void *context)
{
    struct watch *watch = context;
    unsigned sleep_ms;

    do {
        int64_t from_ms = timeline_now_ms();

        record_lab(watch);
        sleep_ms = ready_backoff_ms(watch->scenario->layout, timeline_now_ms() - from_ms);
    } while (!sleep_or_stop(watch, MAX(sleep_ms, LAB_INTERVAL_MS)));
    record_lab(watch);
}

static void record_workers(struct watch *watch)
{
    json_t *status = query_lab(watch, "status", STATUS_TIMEOUT_MS);

    lost_workers_poll(&watch->watched.lost_workers, watch->dir, status);
    json_decref(status);
}

static void watch_workers(void *context)
{
    struct watch *watch = context;
    unsigned batches = 1 + watch->scenario->layout->options.workers / LAYOUT_WORKER_BATCH;

    do
        record_workers(watch);
    while (!sleep_or_stop(watch, batches * WORKERS_INTERVAL_MS));
}

static void watch_stalls(void *context)
{
    struct watch *watch = context;
    struct run_queue queue = {0};
    int64_t now_ms = timeline_now_ms() - watch->start_ms;

    lab_inventory_init(&queue.inventory, watch->scenario->layout, watch->dir);
    for (bool stopping = false; !stopping;) {
        uint64_t cpu_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID);
        int64_t due_ms = now_ms + TICK_MS;

        stalls_add(&watch->watched.stalls, now_ms - run_queue_poll_ms(&queue), now_ms);
        due_ms += (int64_t)(clock_read_us(CLOCK_THREAD_CPUTIME_ID) - cpu_us) / 1000;
        stopping = sleep_or_stop(watch, TICK_MS);
        now_ms = timeline_now_ms() - watch->start_ms;
        stalls_add(&watch->watched.stalls, due_ms, now_ms);
    }
    run_queue_fini(&queue);
}

static bool are_equal(const struct service_observation *a, const struct service_observation *b)
{
    return a->answer == b->answer && a->balancer == b->balancer && a->desired == b->desired &&
           a->running == b->running && a->failing == b->failing && a->starting == b->starting &&
           a->dead == b->dead;
}

/* Returns how long to sleep: at least as long as the listing took, which is slow for a large
 * service. */
static unsigned record_service(struct watch *watch, size_t service)
{
    struct watched_service *seen = &watch->watched.services[service];
    unsigned from_ms = (unsigned)(timeline_now_ms() - watch->start_ms);
    struct service_observation observation = watch_poll_service(watch, service);
    bool waits = observation.running == 0 ||
                 observation.running - observation.starting < observation.desired;
    unsigned sleep_ms = waits ? SERVICE_INTERVAL_MS / 2 : SERVICE_INTERVAL_MS;

    if (seen->count == 0 || !are_equal(&seen->observations[seen->count - 1], &observation)) {
        seen->observations = mem_resize(seen->observations, seen->count + 1, sizeof observation);
        seen->observations[seen->count++] = observation;
    }
    sleep_ms = MAX(sleep_ms, observation.at_ms - from_ms);
    return MAX(sleep_ms, ready_backoff_ms(watch->scenario->layout, observation.at_ms - from_ms));
}

/* A scenario may end before the first task has had its time to answer. */
static bool awaits_first_answer(const struct watch *watch, size_t service)
{
    const struct watched_service *seen = &watch->watched.services[service];

    return seen->observations[seen->count - 1].starting > 0 &&
           !service_watch_requests(watch->services[service]).has_worked;
}

static void watch_service(void *context)
{
    const struct watcher *watcher = context;
    unsigned sleep_ms;

    do
        sleep_ms = record_service(watcher->watch, watcher->service);
    while (!sleep_or_stop(watcher->watch, sleep_ms));
    sleep_ms = record_service(watcher->watch, watcher->service);
    for (int64_t until_ms = timeline_now_ms() + SERVICE_WATCH_STARTING_MS;
         timeline_now_ms() < until_ms && awaits_first_answer(watcher->watch, watcher->service);) {
        uv_sleep(sleep_ms);
        sleep_ms = record_service(watcher->watch, watcher->service);
    }
}

struct watch *watch_new(const char *dir, const char *endpoint, const struct scenario *scenario,
                        int64_t start_ms)
{
    struct watch *watch = watch_new_manual(dir, endpoint, scenario);

    watch->start_ms = start_ms;
    must_succeed(uv_mutex_init(&watch->lock));
    must_succeed(uv_cond_init(&watch->changed));
    must_succeed(uv_thread_create(&watch->stalls_thread, watch_stalls, watch));
    record_lab(watch); /* Before the first statement can change anything. */
    must_succeed(uv_thread_create(&watch->thread, watch_lab, watch));
    must_succeed(uv_thread_create(&watch->workers_thread, watch_workers, watch));
    watch_add_services(watch);
    return watch;
}

void watch_add_services(struct watch *watch)
{
    for (size_t i = 0; i < watch->scenario->service_count; i++) {
        struct watcher *watcher = &watch->watchers[i];

        if (watcher->watch)
            continue;
        add_service(watch, i);
        *watcher = (struct watcher){.watch = watch, .service = i};
        must_succeed(uv_thread_create(&watcher->thread, watch_service, watcher));
    }
}

void watch_end(struct watch *watch, struct watched *out)
{
    uv_mutex_lock(&watch->lock);
    watch->stopping = true;
    uv_cond_broadcast(&watch->changed);
    uv_mutex_unlock(&watch->lock);
    must_succeed(uv_thread_join(&watch->thread));
    for (size_t i = 0; i < watch->scenario->service_count; i++) {
        must_succeed(uv_thread_join(&watch->watchers[i].thread));
        watch->watched.services[i].requests = service_watch_requests(watch->services[i]);
    }
    watch->watched.fault_log = query_lab(watch, "faultLog", FAULT_LOG_TIMEOUT_MS);
    watch->watched.not_emulated = not_emulated_load(watch->dir);
    watch->watched.end_ms = (unsigned)(timeline_now_ms() - watch->start_ms) + 1;
    must_succeed(uv_thread_join(&watch->workers_thread));
    must_succeed(uv_thread_join(&watch->stalls_thread));
    *out = watch->watched;
    uv_cond_destroy(&watch->changed);
    uv_mutex_destroy(&watch->lock);
    watch_free(watch);
}

/* ---- results */

void watched_fini(struct watched *watched)
{
    for (size_t i = 0; i < SCENARIO_SERVICES_MAX; i++)
        free(watched->services[i].observations);
    free(watched->observations);
    json_decref(watched->fault_log);
    json_decref(watched->not_emulated);
    stalls_fini(&watched->stalls);
    lost_workers_fini(&watched->lost_workers);
    *watched = (struct watched){0};
}

bool watched_should_respond(const struct watch_requests *requests, const struct scenario_watch *how)
{
    return requests->to_tasks > requests->tasks_failed || requests->server_errors > 0 ||
           (how->kind != WATCH_DEFAULT && requests->to_tasks > 0);
}

unsigned watched_longest_ms(const struct watched *watched, size_t service, enum watch_answer answer)
{
    const struct watched_service *seen = &watched->services[service];
    unsigned longest_ms = 0, run_ms = 0;

    for (size_t i = 0; i < seen->count; i++) {
        unsigned until_ms = i + 1 < seen->count ? seen->observations[i + 1].at_ms : watched->end_ms;

        run_ms = seen->observations[i].answer == answer
                     ? run_ms + until_ms - seen->observations[i].at_ms
                     : 0;
        if (run_ms > longest_ms)
            longest_ms = run_ms;
    }
    return longest_ms;
}
