#include "server/worker/network/map/map_watch.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/shared_listeners.h"
#include "server/model/task/cluster_policies.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/network/silence/machine_watch.h"
#include "server/worker/session/watch_client.h"
#include "server/worker/supervisor/message_file.h"

enum {
    CALL_MS = 60000, /* Longer than a leader holds a call open. */
    FIRST_RETRY_MS = 50,
    MAX_RETRY_MS = 5000,
};

static const char file_name[] = "network-map";

struct map_watch {
    struct map_watch_config config;
    char *dir, *worker_id;
    uv_loop_t *loop;
    struct watch_client *client; /* NULL once closed. */
    struct machine_watch *machines;
    uv_work_t work;

    /* While a round runs, these fields belong to its thread. */
    Network__Map *map;
    Network__Host *host;
    struct silent_machines silent;
    struct port_ranges ports;
    bool is_saved, is_check;
    /* The last round's errors, one per reconciler; the final entry is for saving the map. */
    char *problems[MAP_RECONCILERS + 1];
    /* The group of this worker that was last logged as missing from the map. */
    char *missing_group;

    Network__Map *response;   /* A response that has not been merged yet. */
    uint64_t check_ms;        /* When the reconcilers run next, if nothing changes. */
    uint64_t drift_check_ms;  /* When they are next checked for drift. */
    Network__Host *sent_host; /* What the last call reported to the leader. */
    bool is_working;

    Network__Scope *needed, *sent_scope;
    uint64_t sent_ms;
    uint64_t hold_ms; /* Until then, rounds wait for the needed scope. 0: they do not. */
    bool has_changed; /* Since the last round. */
};

Network__Map *map_saved(const char *dir)
{
    ProtobufCMessage *message;
    Network__Map *map;

    if (message_file_read(dir, file_name, &network__map__descriptor, &message) != 0)
        return NULL;
    map = (Network__Map *)message;
    if (map->complete && map_is_valid(map))
        return map;
    map_free(map);
    return NULL;
}

static void free_if_done(struct map_watch *watch)
{
    if (watch->client || watch->is_working)
        return;
    for (size_t i = 0; i < MAP_RECONCILERS; i++)
        if (watch->config.reconcilers[i].close)
            watch->config.reconcilers[i].close(watch->config.reconcilers[i].context);
    for (size_t i = 0; i <= MAP_RECONCILERS; i++)
        free(watch->problems[i]);
    free(watch->missing_group);
    free(watch->silent.list);
    port_ranges_free(watch->ports);
    map_free(watch->map);
    map_free(watch->response);
    map_scope_free(watch->needed);
    map_scope_free(watch->sent_scope);
    message_free(&watch->host->base);
    message_free(&watch->sent_host->base);
    free(watch->worker_id);
    free(watch->dir);
    free(watch);
}

/* ---- rounds, on a pool thread */

/* Log a problem when it starts, changes or ends. Takes ownership of `problem`. */
static void update_problem(char **before, const char *name, char *problem)
{
    if (problem && (!*before || strcmp(*before, problem) != 0))
        log_error("network.behind part=%s error=\"%s\"", name, problem);
    else if (!problem && *before)
        log_info("network.caught_up part=%s", name);
    free(*before);
    *before = problem;
}

/* The map is saved first: an agent that is killed halfway must not go back to an older map. */
static void save(struct map_watch *watch)
{
    int r = message_file_write(watch->dir, file_name, &watch->map->base);

    watch->is_saved = r == 0;
    update_problem(&watch->problems[MAP_RECONCILERS], "map",
                   r < 0 ? mem_string(strerror(-r)) : NULL);
}

/* A flag may name a group that does not exist. Such a group allows nothing, and the operator needs
 * to know why. */
static void log_missing_group(struct map_watch *watch, const Network__Peer *own)
{
    const char *missing = NULL;

    for (size_t i = 0; i < own->n_group_ids && !missing; i++)
        if (!layout_group(watch->map->layout, own->group_ids[i]))
            missing = own->group_ids[i];
    if (missing && (!watch->missing_group || strcmp(missing, watch->missing_group) != 0))
        log_error("network.group_missing group=%s help=\"a missing group allows no traffic: "
                  "correct --security-groups\"",
                  missing);
    free(watch->missing_group);
    watch->missing_group = mem_string(missing);
}

static void run_round(uv_work_t *work)
{
    struct map_watch *watch = work->data;
    struct map_round round = {
        .map = watch->map,
        .own = watch->map ? map_peer(watch->map, watch->worker_id) : NULL,
        .host = watch->host,
        .silent = watch->silent,
        .ports = watch->ports,
        .is_check = watch->is_check,
    };

    if (watch->map && !watch->is_saved && watch->config.has_readers)
        save(watch);
    round.is_saved = watch->is_saved;
    if (round.own)
        log_missing_group(watch, round.own);
    for (size_t i = 0; i < MAP_RECONCILERS; i++) {
        const struct map_reconciler *reconciler = &watch->config.reconcilers[i];

        if (reconciler->reconcile)
            update_problem(&watch->problems[i], reconciler->name,
                           reconciler->reconcile(reconciler->context, &round));
    }
}

/* ---- rounds, on the loop */

static bool has_problem(const struct map_watch *watch)
{
    for (size_t i = 0; i <= MAP_RECONCILERS; i++)
        if (watch->problems[i])
            return true;
    return false;
}

static void on_round_done(uv_work_t *work, int status)
{
    struct map_watch *watch = work->data;

    (void)status;
    watch->is_working = false;
    if (has_problem(watch))
        watch->check_ms = clock_steady_ms() + MAP_RETRY_MS;
    else if (watch->is_check)
        watch->check_ms = clock_steady_ms() + MAP_CHECK_MS;
    free_if_done(watch);
}

static const Network__Scope *held_scope(const struct map_watch *watch)
{
    return watch->map ? watch->map->version->scope : NULL;
}

static bool needs_pings(const struct map_watch *watch)
{
    const struct map_tasks *tasks = watch->config.tasks;

    return watch->map && cluster_policies_of(watch->map->layout).avoids_silent_machines &&
           tasks->count > 0 &&
           (tasks->uses_connect || watch->map->layout->n_virtual_services > 0 ||
            layout_has_shared_listeners(watch->map->layout));
}

static void update_needs(struct map_watch *watch)
{
    struct map_tasks *tasks = watch->config.tasks;
    const struct map_subjects subjects = {
        .attachments = (const Network__Attachment *const *)tasks->attachments,
        .count = tasks->count,
        .own = watch->map ? map_peer(watch->map, watch->worker_id) : NULL,
    };

    map_scope_free(watch->needed);
    watch->needed = watch->map ? map_needs(watch->map, &subjects) : map_scope_new();
    machine_watch_use(watch->machines, watch->map, needs_pings(watch) ? subjects.own : NULL);
    tasks->has_added = tasks->has_removed = false;
}

/* A task may have arrived, and even started, after the call that gave up its keys. */
static bool drops_needed_key(const struct map_watch *watch, const Network__Scope *next)
{
    for (size_t i = 0; i < watch->needed->n_keys; i++)
        if (map_scope_has(held_scope(watch), watch->needed->keys[i]) &&
            !map_scope_has(next, watch->needed->keys[i]))
            return true;
    return false;
}

static void merge_response(struct map_watch *watch, uint64_t now_ms)
{
    Network__Map *response = steal(watch->response);
    bool changes_rules = response->layout || response->n_peers > 0 || response->n_peers_gone > 0;
    bool changes =
        response->complete ||
        (watch->map && !message_equals(&response->version->base, &watch->map->version->base));
    bool may_hold = changes_rules || drops_needed_key(watch, response->version->scope);

    if (!map_merge(&watch->map, response) || !changes)
        return;
    watch->is_saved = false;
    watch->has_changed = true;
    if (changes_rules)
        update_needs(watch);
    if (may_hold && !watch->hold_ms)
        watch->hold_ms = now_ms + MAP_HOLD_MS;
}

static bool finds_drift(struct map_watch *watch, uint64_t now_ms)
{
    if (now_ms < watch->drift_check_ms)
        return false;
    watch->drift_check_ms = now_ms + MAP_DRIFT_CHECK_MS;
    for (size_t i = 0; i < MAP_RECONCILERS; i++) {
        const struct map_reconciler *reconciler = &watch->config.reconcilers[i];

        if (reconciler->has_drifted && reconciler->has_drifted(reconciler->context))
            return true;
    }
    return false;
}

static void update_ports(struct map_watch *watch)
{
    port_ranges_free(watch->ports);
    watch->ports = map_tasks_ports(watch->config.tasks);
    watch->config.tasks->has_changed_ports = false;
    watch->has_changed = true;
}

static void begin_round_if_due(struct map_watch *watch, uint64_t now_ms)
{
    const struct map_tasks *tasks = watch->config.tasks;

    /* The supervisor of a task from before an upgrade leaves the rules of its own version. */
    watch->has_changed |= tasks->has_removed;
    if (tasks->has_added || tasks->has_removed)
        update_needs(watch);
    if (tasks->has_changed_ports)
        update_ports(watch);
    if (watch->response)
        merge_response(watch, now_ms);
    if (now_ms < watch->hold_ms && !map_scope_covers(held_scope(watch), watch->needed))
        return;
    watch->hold_ms = 0;
    watch->has_changed |= machine_watch_take(watch->machines, &watch->silent);
    watch->is_check = finds_drift(watch, now_ms) || now_ms >= watch->check_ms;
    if (!watch->has_changed && !watch->is_check)
        return;
    watch->has_changed = false;
    watch->is_working = true;
    must_succeed(uv_queue_work(watch->loop, &watch->work, run_round, on_round_done));
}

/* ---- calls */

static bool on_result(void *context, struct watch_result *result)
{
    struct map_watch *watch = context;

    if (result->is_replaced)
        return false;
    if (!result->response || !map_is_valid((Network__Map *)result->response))
        return false;
    watch->response = (Network__Map *)steal(result->response);
    return true;
}

static void begin_call(struct map_watch *watch)
{
    Network__WatchRequest request = NETWORK__WATCH_REQUEST__INIT;

    request.worker_id = watch->worker_id;
    request.session = watch->config.identity->session;
    request.version = watch->map ? watch->map->version : NULL;
    request.host = watch->host;
    request.scope = watch->needed;
    map_scope_free(watch->sent_scope);
    watch->sent_scope = (Network__Scope *)message_copy(&watch->needed->base);
    watch->sent_ms = clock_steady_ms();
    watch_client_call(watch->client, &request.base, CALL_MS);
    message_free(&watch->sent_host->base);
    watch->sent_host = (Network__Host *)message_copy(&watch->host->base);
}

/* A call that widens the scope is answered soon, so the next widening waits for it. */
static bool wants_wider_scope(const struct map_watch *watch)
{
    const Network__Scope *held = held_scope(watch);

    return held && !map_scope_covers(watch->sent_scope, watch->needed) &&
           (map_scope_covers(held, watch->sent_scope) ||
            clock_steady_ms() >= watch->sent_ms + MAP_HOLD_MS);
}

/* What reconcilers have found since the last call is reported without waiting for that call's
 * response. */
static bool wants_call(const struct map_watch *watch)
{
    enum watch_state state = watch_client_state(watch->client);

    return state == WATCH_DUE || (state == WATCH_PENDING &&
                                  (wants_wider_scope(watch) ||
                                   !message_equals(&watch->sent_host->base, &watch->host->base)));
}

void map_watch_turn(struct map_watch *watch, bool is_registered)
{
    uint64_t now_ms = clock_steady_ms(), due_ms = watch->check_ms;

    watch_client_set_registered(watch->client, is_registered);
    if (!watch->is_working)
        begin_round_if_due(watch, now_ms);
    if (watch->is_working)
        return;
    if (wants_call(watch))
        begin_call(watch);
    if (watch->hold_ms)
        due_ms = watch->hold_ms;
    else if (watch->drift_check_ms < due_ms)
        due_ms = watch->drift_check_ms;
    watch_client_wake(watch->client, due_ms > now_ms ? due_ms - now_ms : 0);
}

/* ---- lifecycle */

struct map_watch *map_watch_open(uv_loop_t *loop, const struct map_watch_config *config)
{
    struct map_watch *watch = mem_new(struct map_watch);
    const struct watch_client_config client = {.link = config->link,
                                               .path = "/worker.Dispatcher/Watch",
                                               .response = &network__map__descriptor,
                                               .first_retry_ms = FIRST_RETRY_MS,
                                               .max_retry_ms = MAX_RETRY_MS,
                                               .on_result = on_result,
                                               .context = watch};

    watch->config = *config;
    watch->dir = mem_string(config->dir);
    watch->worker_id = mem_string(config->identity->worker_id);
    watch->map = map_saved(config->dir);
    watch->config.has_readers |= watch->map != NULL;
    watch->is_saved = true;
    watch->host = (Network__Host *)message_new(&network__host__descriptor);
    watch->sent_host = (Network__Host *)message_new(&network__host__descriptor);
    watch->machines = machine_watch_open(loop);
    update_needs(watch);
    watch->loop = loop;
    watch->work.data = watch;
    watch->client = watch_client_open(loop, &client);
    return watch;
}

void map_watch_close(struct map_watch *watch)
{
    if (!watch)
        return;
    machine_watch_close(watch->machines);
    watch_client_close(steal(watch->client));
    free_if_done(watch);
}
