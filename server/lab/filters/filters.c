#include "server/lab/filters/filters.h"

#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/base/log.h"
#include "server/lab/daemon.h"
#include "server/lab/filters/sites.h"
#include "server/lab/traffic/traffic.h"

enum { AWAIT_MS = 10, LINGER_MS = 500 };

struct waiting_call {
    struct control_call *call;
    json_t *answer;
    uint64_t change; /* It waits until this one is made. */
};

struct filters {
    struct daemon *daemon;
    const struct target *silenced[LEDGER_FAULTS_MAX];
    size_t silenced_count;
    bool is_tried; /* The kernel can do it. */
    bool is_closing;

    uint64_t wanted, begun; /* Changes are counted. */
    struct waiting_call calls[CONTROL_CALLS_MAX];
    size_t call_count;
    uv_timer_t timer; /* Between jobs, looks for what calls for the next. */

    /* One job at a time makes a scene true. The rest is the job's while it runs. */
    bool is_busy;
    uv_work_t job;
    struct scene scene;
    bool leaves; /* No fault is left, so the empty tables go too. */
    struct sites sites;
    char *problem;
};

/* ---- scenes */

/* Takes the conditions. */
static struct scene scene_of(const struct roster *roster, struct conditions *conditions)
{
    struct scene scene = {roster->layout, conditions,
                          mem_new_array(struct whereabouts, roster->count), 0};

    for (size_t i = 0; i < roster->count; i++)
        if (party_of_task(&roster->tasks[i]).is_container)
            whereabouts_init(&scene.tasks[scene.task_count++], roster, &roster->tasks[i]);
    return scene;
}

static void scene_read(struct scene *scene)
{
    for (size_t i = 0; i < scene->task_count; i++)
        whereabouts_read(&scene->tasks[i]);
}

static void scene_fini(struct scene *scene)
{
    for (size_t i = 0; i < scene->task_count; i++)
        whereabouts_fini(&scene->tasks[i]);
    free(scene->tasks);
    conditions_free(scene->conditions);
    *scene = (struct scene){0};
}

static bool is_silenced(const struct filters *filters, const struct party *party)
{
    struct roster_task task = {.id = party->id, .service = party->service, .node = party->node};

    for (size_t i = 0; i < filters->silenced_count; i++)
        if (target_has_task(filters->silenced[i], &task))
            return true;
    return false;
}

/* ---- answers */

static void answer_calls(struct filters *filters, uint64_t change, const char *problem)
{
    size_t kept = 0;

    for (size_t i = 0; i < filters->call_count; i++) {
        struct waiting_call waiting = filters->calls[i];

        if (waiting.change > change) {
            filters->calls[kept++] = waiting;
            continue;
        }
        if (problem && json_is_true(json_object_get(waiting.answer, "ok"))) {
            json_object_set_new(waiting.answer, "ok", json_false());
            json_object_set_new(
                waiting.answer, "error",
                json_sprintf("the faults in force do not reach all containers: %s", problem));
        }
        control_answer(waiting.call, waiting.answer);
    }
    filters->call_count = kept;
}

void filters_answer(struct filters *filters, struct control_call *call, json_t *answer)
{
    if (!filters->is_busy || filters->call_count == CONTROL_CALLS_MAX)
        control_answer(call, answer);
    else
        filters->calls[filters->call_count++] =
            (struct waiting_call){call, answer, filters->wanted};
}

/* ---- jobs */

static void begin_job(struct filters *filters);

static void change(struct filters *filters)
{
    filters->wanted++;
    if (!filters->is_busy)
        begin_job(filters);
}

static void look_for_networks(uv_timer_t *timer)
{
    struct filters *filters = timer->data;
    bool is_any_missing = false;

    for (size_t i = 0; i < filters->scene.task_count; i++) {
        const struct whereabouts *task = &filters->scene.tasks[i];

        if (!task->is_known && whereabouts_are_ready(task)) {
            change(filters);
            return;
        }
        is_any_missing |= !task->is_known;
    }
    if (!is_any_missing)
        uv_timer_stop(timer);
}

/* Empty tables stay while there are other faults: a link that flaps needs them again at once. */
static void look_for_end(uv_timer_t *timer)
{
    struct filters *filters = timer->data;

    if (!ledger_at(filters->daemon->ledger, 0))
        change(filters);
}

static void run_job(uv_work_t *job)
{
    struct filters *filters = job->data;

    scene_read(&filters->scene);
    filters->problem = sites_follow(&filters->sites, &filters->scene);
    if (filters->leaves)
        sites_clear(&filters->sites);
}

static void closed(uv_handle_t *timer)
{
    struct filters *filters = timer->data;

    sites_clear(&filters->sites);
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
    answer_calls(filters, filters->begun, problem);
    if (filters->is_closing)
        uv_close((uv_handle_t *)&filters->timer, closed);
    else if (filters->begun < filters->wanted)
        begin_job(filters);
    else if (is_needed(filters))
        uv_timer_start(&filters->timer, look_for_networks, AWAIT_MS, AWAIT_MS);
    else if (filters->sites.count > 0)
        uv_timer_start(&filters->timer, look_for_end, LINGER_MS, LINGER_MS);
}

static void begin_job(struct filters *filters)
{
    struct daemon *daemon = filters->daemon;
    struct scene *scene = &filters->scene;

    uv_timer_stop(&filters->timer);
    scene_fini(scene);
    *scene = scene_of(&daemon->roster, conditions_copy(traffic_conditions(daemon->traffic)));
    for (size_t i = 0; i < scene->task_count; i++)
        scene->tasks[i].has_no_names = is_silenced(filters, &scene->tasks[i].party);
    filters->begun = filters->wanted;
    filters->leaves = !is_needed(filters) && !ledger_at(daemon->ledger, 0);
    if (filters->sites.count == 0 && (scene->task_count == 0 || !is_needed(filters))) {
        answer_calls(filters, filters->begun, NULL);
        return;
    }
    filters->is_busy = true;
    must_succeed(uv_queue_work(&daemon->loop, &filters->job, run_job, end_job));
}

/* ---- names */

void filters_silence_names(struct filters *filters, const struct target *target)
{
    must(filters->silenced_count < LEDGER_FAULTS_MAX);
    filters->silenced[filters->silenced_count++] = target;
    change(filters);
}

void filters_restore_names(struct filters *filters, const struct target *target)
{
    for (size_t i = filters->silenced_count; i-- > 0;)
        if (filters->silenced[i] == target)
            filters->silenced[i] = filters->silenced[--filters->silenced_count];
    change(filters);
}

/* A job leaves the parties of its scene alone, so they can be read while it runs. */
void filters_follow_roster(struct filters *filters)
{
    const struct roster *roster = &filters->daemon->roster;
    const struct scene *scene = &filters->scene;
    size_t count = 0;
    bool is_same = true;

    for (size_t i = 0; i < roster->count && is_same; i++) {
        struct party party = party_of_task(&roster->tasks[i]);

        if (party.is_container)
            is_same =
                count < scene->task_count && party_equals(&party, &scene->tasks[count++].party);
    }
    if (!is_same || count < scene->task_count)
        change(filters);
}

/* ---- the back end */

char *filters_lack(struct filters *filters)
{
    char *problem = filters->is_tried ? NULL : sites_try();

    filters->is_tried = !problem;
    return problem;
}

static char *lacks(void *owner, const struct traffic_rule *rule)
{
    (void)rule;
    return filters_lack(owner);
}

static bool touches(const struct traffic_rule *rule, const struct party *a, const struct party *b)
{
    return traffic_path_of(a, b) == TRAFFIC_CONTAINERS && !party_equals(a, b) &&
           (rule->latencies || traffic_rule_joins(rule, a, b));
}

/* Whether the rule holds between the party and a load balancer or the outside. */
static bool touches_beyond_tasks(const struct traffic_rule *rule, const struct party *party,
                                 const struct layout *layout)
{
    for (size_t node = 0; node < layout->node_count; node++) {
        scope(text_free) char *balancer = layout_balancer(layout, node);

        if (balancer && touches(rule, party, &(struct party){.kind = PARTY_BALANCER, .node = node}))
            return true;
    }
    return touches(rule, party, &(struct party){.kind = PARTY_OUTSIDE});
}

static char *misses(void *owner, const struct traffic_rule *rule, bool *out_is_all)
{
    const struct roster *roster = &((struct filters *)owner)->daemon->roster;
    size_t missed = 0;

    *out_is_all = true;
    for (size_t i = 0; i < roster->count; i++) {
        struct party party = party_of_task(&roster->tasks[i]);
        bool is_hidden = whereabouts_is_on_machine(&roster->tasks[i]);
        bool is_touched = touches_beyond_tasks(rule, &party, roster->layout);

        *out_is_all &= !is_touched;
        for (size_t j = 0; j < roster->count; j++) {
            struct party other = party_of_task(&roster->tasks[j]);

            if (!touches(rule, &party, &other))
                continue;
            is_touched = true;
            *out_is_all &= is_hidden || whereabouts_is_on_machine(&roster->tasks[j]);
        }
        missed += is_hidden && is_touched;
    }
    if (missed == 0)
        return NULL;
    return mem_format("the calls of %zu %s are missed: plain processes and networkMode host use "
                      "the machine's network, where they look like the outside's",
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
    const struct roster *roster = &((struct filters *)owner)->daemon->roster;
    struct scene scene = scene_of(roster, conditions_new(roster->layout, &(struct latencies){0}));
    struct traffic_rule cut = *rule;
    size_t count;

    cut.line = (struct line){.cut = true};
    cut.one_way = false;
    conditions_add(scene.conditions, 0, &cut);
    scene_read(&scene);
    count = sites_reset(&scene);
    scene_fini(&scene);
    return count;
}

struct filters *filters_new(struct daemon *daemon)
{
    struct filters *filters = mem_new(struct filters);
    struct traffic_back_end back_end = {
        .lacks = lacks, .misses = misses, .changed = changed, .reset = reset, .owner = filters};

    filters->daemon = daemon;
    filters->job.data = filters->timer.data = filters;
    uv_timer_init(&daemon->loop, &filters->timer);
    traffic_attach(daemon->traffic, TRAFFIC_CONTAINERS, &back_end);
    return filters;
}

void filters_close(struct filters *filters)
{
    answer_calls(filters, UINT64_MAX, NULL);
    filters->is_closing = true;
    if (!filters->is_busy)
        uv_close((uv_handle_t *)&filters->timer, closed);
}
