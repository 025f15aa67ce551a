#include "server/lab/network/containers/filters.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/daemon.h"
#include "server/lab/network/conditions/traffic.h"
#include "server/lab/network/containers/filter_namespaces.h"
#include "server/system/log.h"

enum { AWAIT_MS = 10, LINGER_MS = 500, ROUTES_MS = 1000 };

struct waiting_call {
    struct control_call *call;
    json_t *response;
    uint64_t change; /* The call waits until this change has been applied. */
};

struct filters {
    struct daemon *daemon;
    const struct fault *silenced[ACTIVE_FAULTS_MAX];
    size_t silenced_count;
    _Atomic uint64_t counts[PACKETS_COUNTERS];
    struct packet_counters counters;
    bool is_supported; /* A probe has shown that the kernel supports filtering. */
    bool is_closing;

    /* Change counters: the last change requested, and the last one started. */
    uint64_t wanted, started;
    struct waiting_call calls[CONTROL_CALLS_MAX];
    size_t call_count;
    uv_timer_t timer; /* Between jobs, polls for anything that requires another job. */

    /* One job at a time applies a scene. The remaining fields belong to the job while it runs. */
    bool is_busy;
    uv_work_t job;
    struct scene scene;
    bool removes_tables; /* No fault is left, so the empty tables are removed too. */
    struct filter_namespaces namespaces;
    char *problem;
};

/* ---- scenes */

/* Takes ownership of `conditions`. */
static struct scene scene_of(const struct lab_inventory *inventory, struct conditions *conditions)
{
    struct scene scene = {inventory->layout,
                          conditions,
                          mem_new_array(struct task_location, inventory->count),
                          0,
                          {0}};

    for (size_t i = 0; i < inventory->count; i++)
        if (traffic_peer_of_task(&inventory->tasks[i]).is_container)
            task_location_init(&scene.tasks[scene.task_count++], inventory, &inventory->tasks[i]);
    return scene;
}

static void scene_read(struct scene *scene)
{
    for (size_t i = 0; i < scene->task_count; i++)
        task_location_read(&scene->tasks[i]);
}

static void scene_fini(struct scene *scene)
{
    for (size_t i = 0; i < scene->task_count; i++)
        task_location_fini(&scene->tasks[i]);
    free(scene->tasks);
    conditions_free(scene->conditions);
    *scene = (struct scene){0};
}

static uint64_t dns_faults_of(const struct filters *filters, const struct traffic_peer *party)
{
    struct lab_task task = {.id = party->id, .service = party->service, .node = party->node};
    uint64_t bits = 0;

    for (size_t i = 0; i < filters->silenced_count; i++)
        if (target_has_task(&filters->silenced[i]->targets[0], &task))
            bits |= packet_counters_bit(&filters->counters, filters->silenced[i]->number);
    return bits;
}

/* ---- responses */

static void respond_to_calls(struct filters *filters, uint64_t change, const char *problem)
{
    size_t kept = 0;

    for (size_t i = 0; i < filters->call_count; i++) {
        struct waiting_call waiting = filters->calls[i];

        if (waiting.change > change) {
            filters->calls[kept++] = waiting;
            continue;
        }
        if (problem && json_is_true(json_object_get(waiting.response, "ok"))) {
            json_object_set_new(waiting.response, "ok", json_false());
            json_object_set_new(
                waiting.response, "error",
                json_sprintf("the active faults could not be applied to all containers: %s",
                             problem));
        }
        control_respond(waiting.call, waiting.response);
    }
    filters->call_count = kept;
}

void filters_respond(struct filters *filters, struct control_call *call, json_t *response)
{
    if (!filters->is_busy || filters->call_count == CONTROL_CALLS_MAX)
        control_respond(call, response);
    else
        filters->calls[filters->call_count++] =
            (struct waiting_call){call, response, filters->wanted};
}

/* ---- jobs */

static void begin_job(struct filters *filters);

static void change(struct filters *filters)
{
    filters->wanted++;
    if (!filters->is_busy)
        begin_job(filters);
}

/* The user may replace the route to a dead NAT gateway. */
static void read_routes_again(uv_timer_t *timer)
{
    change(timer->data);
}

static void poll_networks(uv_timer_t *timer)
{
    struct filters *filters = timer->data;
    bool is_any_missing = false, has_routes = false;

    for (size_t i = 0; i < filters->scene.task_count; i++) {
        const struct task_location *task = &filters->scene.tasks[i];

        if (!task->is_known && task_location_is_ready(task)) {
            change(filters);
            return;
        }
        is_any_missing |= !task->is_known;
        has_routes |= task->route_count > 0;
    }
    if (!is_any_missing && has_routes)
        uv_timer_start(timer, read_routes_again, ROUTES_MS, 0);
    else if (!is_any_missing)
        uv_timer_stop(timer);
}

/* Empty tables stay while there are other faults, because a flapping link needs them again
 * immediately. */
static void poll_last_fault(uv_timer_t *timer)
{
    struct filters *filters = timer->data;

    if (!active_faults_at(filters->daemon->active_faults, 0))
        change(filters);
}

static void run_job(uv_work_t *job)
{
    struct filters *filters = job->data;

    scene_read(&filters->scene);
    filters->problem = filter_namespaces_sync(&filters->namespaces, &filters->scene);
    if (filters->removes_tables)
        filter_namespaces_clear(&filters->namespaces);
}

static void closed(uv_handle_t *timer)
{
    struct filters *filters = timer->data;

    filter_namespaces_clear(&filters->namespaces);
    scene_fini(&filters->scene);
    free(filters);
}

static bool is_needed(const struct filters *filters)
{
    return filters->silenced_count > 0 ||
           !conditions_are_clear(traffic_conditions(filters->daemon->traffic));
}

static void end_job(uv_work_t *job, int status)
{
    struct filters *filters = job->data;
    scope(text_free) char *problem = steal(filters->problem);

    (void)status;
    filters->is_busy = false;
    if (problem)
        log_error("lab.traffic_failed error=\"%s\"", problem);
    respond_to_calls(filters, filters->started, problem);
    if (filters->is_closing)
        uv_close((uv_handle_t *)&filters->timer, closed);
    else if (filters->started < filters->wanted)
        begin_job(filters);
    else if (is_needed(filters))
        uv_timer_start(&filters->timer, poll_networks, AWAIT_MS, AWAIT_MS);
    else if (filters->namespaces.count > 0)
        uv_timer_start(&filters->timer, poll_last_fault, LINGER_MS, LINGER_MS);
}

static void begin_job(struct filters *filters)
{
    struct daemon *daemon = filters->daemon;
    struct scene *scene = &filters->scene;

    uv_timer_stop(&filters->timer);
    scene_fini(scene);
    *scene = scene_of(&daemon->inventory, conditions_copy(traffic_conditions(daemon->traffic)));
    for (size_t i = 0; i < scene->task_count; i++)
        scene->tasks[i].dns_faults = dns_faults_of(filters, &scene->tasks[i].party);
    scene->counters = filters->counters;
    filters->started = filters->wanted;
    filters->removes_tables = !is_needed(filters) && !active_faults_at(daemon->active_faults, 0);
    if (filters->namespaces.count == 0 && (scene->task_count == 0 || !is_needed(filters))) {
        respond_to_calls(filters, filters->started, NULL);
        return;
    }
    filters->is_busy = true;
    must_succeed(uv_queue_work(&daemon->loop, &filters->job, run_job, end_job));
}

/* ---- counting */

void filters_start_counting(struct filters *filters, const struct fault *fault)
{
    packet_counters_assign(&filters->counters, filters->daemon->active_faults, fault->number);
}

uint64_t filters_count(const struct filters *filters, const struct fault *fault)
{
    return packet_counters_read(&filters->counters, fault->number);
}

static void count_touched(void *owner, unsigned key, json_t *tally)
{
    const struct filters *filters = owner;

    if (layout_has_containers(&filters->daemon->layout->options))
        touched_add(tally, TOUCHED_PACKETS, packet_counters_read(&filters->counters, key));
}

/* ---- DNS */

void filters_block_dns(struct filters *filters, const struct fault *fault)
{
    must(filters->silenced_count < ACTIVE_FAULTS_MAX);
    filters->silenced[filters->silenced_count++] = fault;
    filters_start_counting(filters, fault);
    change(filters);
}

void filters_unblock_dns(struct filters *filters, const struct fault *fault)
{
    for (size_t i = filters->silenced_count; i-- > 0;)
        if (filters->silenced[i] == fault)
            filters->silenced[i] = filters->silenced[--filters->silenced_count];
    change(filters);
}

/* A job does not modify the parties of its scene, so they can be read while it runs. */
void filters_sync_tasks(struct filters *filters)
{
    const struct lab_inventory *inventory = &filters->daemon->inventory;
    const struct scene *scene = &filters->scene;
    size_t count = 0;
    bool is_same = true;

    for (size_t i = 0; i < inventory->count && is_same; i++) {
        struct traffic_peer party = traffic_peer_of_task(&inventory->tasks[i]);

        if (party.is_container)
            is_same = count < scene->task_count &&
                      traffic_peer_equals(&party, &scene->tasks[count++].party);
    }
    if (!is_same || count < scene->task_count)
        change(filters);
}

/* ---- the back end */

char *filters_lack(struct filters *filters)
{
    char *problem = filters->is_supported ? NULL : filter_namespaces_probe();

    filters->is_supported = !problem;
    return problem;
}

static char *lacks(void *owner, const struct traffic_rule *rule)
{
    (void)rule;
    return filters_lack(owner);
}

static bool touches(const struct traffic_rule *rule, const struct traffic_peer *a,
                    const struct traffic_peer *b)
{
    return traffic_path_of(a, b) == TRAFFIC_CONTAINERS && !traffic_peer_equals(a, b) &&
           (rule->latencies || traffic_rule_applies_between(rule, a, b));
}

/* Return whether the rule applies between the party and a load balancer or the outside. */
static bool touches_beyond_tasks(const struct traffic_rule *rule, const struct traffic_peer *party,
                                 const struct layout *layout)
{
    for (size_t node = 0; node < layout->node_count; node++) {
        scope(text_free) char *balancer = layout_balancer(layout, node);

        if (balancer &&
            touches(rule, party,
                    &(struct traffic_peer){.kind = TRAFFIC_PEER_BALANCER, .node = node}))
            return true;
    }
    return touches(rule, party, &(struct traffic_peer){.kind = TRAFFIC_PEER_OUTSIDE});
}

static char *limitations(void *owner, const struct traffic_rule *rule, bool *out_is_all)
{
    const struct lab_inventory *inventory = &((struct filters *)owner)->daemon->inventory;
    size_t missed = 0;

    *out_is_all = true;
    for (size_t i = 0; i < inventory->count; i++) {
        struct traffic_peer party = traffic_peer_of_task(&inventory->tasks[i]);
        bool is_hidden = task_location_is_on_machine(&inventory->tasks[i]);
        bool is_touched = touches_beyond_tasks(rule, &party, inventory->layout);

        *out_is_all &= !is_touched;
        for (size_t j = 0; j < inventory->count; j++) {
            struct traffic_peer other = traffic_peer_of_task(&inventory->tasks[j]);

            if (!touches(rule, &party, &other))
                continue;
            is_touched = true;
            *out_is_all &= is_hidden || task_location_is_on_machine(&inventory->tasks[j]);
        }
        missed += is_hidden && is_touched;
    }
    if (missed == 0)
        return NULL;
    return mem_format("the calls of %zu %s are not affected: plain processes and networkMode host "
                      "use the machine's network, where they look like outside traffic",
                      missed, missed == 1 ? "task" : "tasks");
}

static char *changed(void *owner, const struct conditions *conditions)
{
    (void)conditions;
    change(owner);
    return NULL;
}

static size_t reset(void *owner, const struct traffic_rule *rule)
{
    const struct lab_inventory *inventory = &((struct filters *)owner)->daemon->inventory;
    struct scene scene =
        scene_of(inventory, conditions_new(inventory->layout, &(struct latencies){0}));
    struct traffic_rule cut = *rule;
    size_t count;

    cut.impairment = (struct impairment){.cut = true};
    cut.one_way = false;
    conditions_add(scene.conditions, 0, &cut);
    scene_read(&scene);
    count = filter_namespaces_reset(&scene);
    scene_fini(&scene);
    return count;
}

struct filters *filters_new(struct daemon *daemon)
{
    struct filters *filters = mem_new(struct filters);
    struct traffic_back_end back_end = {.check_support = lacks,
                                        .find_unaffected = limitations,
                                        .changed = changed,
                                        .reset = reset,
                                        .count_touched = count_touched,
                                        .owner = filters};

    filters->daemon = daemon;
    filters->counters.values = filters->counts;
    filters->job.data = filters->timer.data = filters;
    uv_timer_init(&daemon->loop, &filters->timer);
    traffic_attach(daemon->traffic, TRAFFIC_CONTAINERS, &back_end);
    return filters;
}

void filters_close(struct filters *filters)
{
    respond_to_calls(filters, UINT64_MAX, NULL);
    filters->is_closing = true;
    if (!filters->is_busy)
        uv_close((uv_handle_t *)&filters->timer, closed);
}
