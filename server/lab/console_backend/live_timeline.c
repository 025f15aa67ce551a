#include "server/lab/console_backend/live_timeline.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/cli/reply.h"
#include "server/lab/rehearsal/service.h"
#include "server/lab/rehearsal/timeline.h"
#include "server/lab/rehearsal/watch.h"

enum {
    ENTRIES_MAX = 1000,
    POLL_INTERVAL_MS = 100,
    LINGER_MS = 60000,
    NAMES_INTERVAL_MS = 2000, /* Interval between polls for the list of services. */
    NAMES_TIMEOUT_MS = 500,   /* Timeout of such a poll. */
};

struct live_timeline {
    uv_thread_t thread;

    uv_mutex_t lock; /* Guards the fields below. */
    uv_cond_t changed;
    bool stopping;
    int64_t wanted_until_ms;
    json_t *observations, *orders, *faults;

    /* Used only by the measuring thread. */
    const char *dir;
    char *endpoint;
    struct scenario scenario; /* Holds the layout and the services. */
    json_t *names;            /* Names of those services. */
    int64_t names_polled_ms;
    struct watch *watch;
};

/* ---- measuring */

/* Takes ownership of `names`. */
static void watch_services(struct live_timeline *timeline, json_t *names)
{
    struct scenario *scenario = &timeline->scenario;

    scenario->service_count = 0;
    for (size_t i = 0; i < json_array_size(names) && i < SCENARIO_SERVICES_MAX; i++) {
        const json_t *name = json_array_get(names, i);

        if (json_string_length(name) < SCENARIO_SERVICE_SIZE)
            snprintf(scenario->services[scenario->service_count++], SCENARIO_SERVICE_SIZE, "%s",
                     json_string_value(name));
    }
    json_decref(timeline->names);
    timeline->names = names;
    watch_free(timeline->watch);
    timeline->watch = watch_new_manual(timeline->dir, timeline->endpoint, scenario);
}

/* Refresh the list of services. If the API does not respond, the list stays the same. */
static void find_services(struct live_timeline *timeline)
{
    const struct service_api api = {timeline->endpoint, NAMES_TIMEOUT_MS, true};
    json_t *names;

    if (timeline_now_ms() - timeline->names_polled_ms < NAMES_INTERVAL_MS)
        return;
    names = service_names(&api, SCENARIO_SERVICES_MAX);
    timeline->names_polled_ms = timeline_now_ms();
    if (names && !json_equal(names, timeline->names))
        watch_services(timeline, names);
    else
        json_decref(names);
}

static json_t *measure(struct live_timeline *timeline)
{
    const struct scenario *scenario = &timeline->scenario;
    const struct layout *layout = scenario->layout;
    json_t *zones = json_object(), *services = json_object();
    struct lab_observation observation;

    find_services(timeline);
    observation = watch_poll_lab(timeline->watch);
    for (unsigned i = 0; i < layout->options.zones; i++)
        json_object_set_new(zones, layout->zones[i], json_integer(observation.tasks[i]));
    for (size_t i = 0; i < scenario->service_count; i++) {
        enum watch_answer answer = watch_poll_service(timeline->watch, i).answer;

        json_object_set_new(services, scenario->services[i],
                            answer == WATCH_NO_TARGET ? json_null()
                                                      : json_boolean(answer != WATCH_SILENT));
    }
    return json_pack("{s:s?, s:o, s:o}", "leader",
                     observation.leader < 0 ? NULL : layout->nodes[observation.leader].name,
                     "zones", zones, "services", services);
}

/* ---- entries (the caller holds the lock) */

/* Takes ownership of `entry`. */
static void append(json_t *entries, json_t *entry)
{
    json_object_set_new(entry, "at", json_integer(timeline_now_ms()));
    json_array_append_new(entries, entry);
    if (json_array_size(entries) > ENTRIES_MAX)
        json_array_remove(entries, 0);
}

/* Takes ownership of `seen`. */
static void add_observation(struct live_timeline *timeline, json_t *seen)
{
    const json_t *last =
        json_array_get(timeline->observations, json_array_size(timeline->observations) - 1);

    if (json_equal(json_object_get(last, "seen"), seen))
        json_decref(seen);
    else
        append(timeline->observations, json_pack("{s:o}", "seen", seen));
}

static json_t *copy_since(const json_t *entries, int64_t since_ms)
{
    json_t *copies = json_array();
    const json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        if (reply_number(entry, "at") >= since_ms)
            json_array_append_new(copies, json_deep_copy(entry));
    }
    return copies;
}

/* ---- lifecycle */

static void run(void *context)
{
    struct live_timeline *timeline = context;

    uv_mutex_lock(&timeline->lock);
    while (!timeline->stopping) {
        json_t *seen;

        if (timeline_now_ms() >= timeline->wanted_until_ms) {
            add_observation(timeline, json_null());
            uv_cond_wait(&timeline->changed, &timeline->lock);
            continue;
        }
        uv_mutex_unlock(&timeline->lock);
        seen = measure(timeline);
        uv_mutex_lock(&timeline->lock);
        add_observation(timeline, seen);
        uv_cond_timedwait(&timeline->changed, &timeline->lock,
                          POLL_INTERVAL_MS * UINT64_C(1000000));
    }
    uv_mutex_unlock(&timeline->lock);
}

struct live_timeline *live_timeline_new(const char *dir, struct layout *layout)
{
    struct live_timeline *timeline = mem_new(struct live_timeline);

    timeline->dir = dir;
    timeline->endpoint =
        mem_format("http://%s:%u", layout->options.api_host, layout->options.api_port);
    timeline->scenario.layout = layout;
    timeline->observations = json_array();
    timeline->orders = json_array();
    timeline->faults = json_array();
    watch_services(timeline, json_array());
    must_succeed(uv_mutex_init(&timeline->lock));
    must_succeed(uv_cond_init(&timeline->changed));
    must_succeed(uv_thread_create(&timeline->thread, run, timeline));
    return timeline;
}

void live_timeline_free(struct live_timeline *timeline)
{
    if (!timeline)
        return;
    uv_mutex_lock(&timeline->lock);
    timeline->stopping = true;
    uv_cond_signal(&timeline->changed);
    uv_mutex_unlock(&timeline->lock);
    must_succeed(uv_thread_join(&timeline->thread));
    uv_cond_destroy(&timeline->changed);
    uv_mutex_destroy(&timeline->lock);
    watch_free(timeline->watch);
    json_decref(timeline->names);
    json_decref(timeline->observations);
    json_decref(timeline->orders);
    json_decref(timeline->faults);
    free(timeline->endpoint);
    free(timeline);
}

void live_timeline_note_order(struct live_timeline *timeline, const json_t *request)
{
    json_t *order = json_pack("{s:s, s:o*}", "verb", reply_text(request, "verb"), "args",
                              json_deep_copy(json_object_get(request, "args")));

    uv_mutex_lock(&timeline->lock);
    append(timeline->orders, order);
    uv_mutex_unlock(&timeline->lock);
}

void live_timeline_note_fault(struct live_timeline *timeline, unsigned number,
                              const char *statement)
{
    json_t *fault = json_pack("{s:i, s:s*}", "number", (int)number, "statement", statement);

    uv_mutex_lock(&timeline->lock);
    append(timeline->faults, fault);
    uv_mutex_unlock(&timeline->lock);
}

json_t *live_timeline_since(struct live_timeline *timeline, int64_t since_ms)
{
    json_t *response;
    int64_t now;

    uv_mutex_lock(&timeline->lock);
    now = timeline_now_ms();
    if (now >= timeline->wanted_until_ms)
        uv_cond_signal(&timeline->changed);
    timeline->wanted_until_ms = now + LINGER_MS;
    response = json_pack("{s:I, s:o, s:o, s:o}", "now", (json_int_t)now, "looks",
                         copy_since(timeline->observations, since_ms), "orders",
                         copy_since(timeline->orders, since_ms), "faults",
                         copy_since(timeline->faults, since_ms));
    uv_mutex_unlock(&timeline->lock);
    return response;
}
