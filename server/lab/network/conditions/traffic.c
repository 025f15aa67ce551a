#include "server/lab/network/conditions/traffic.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/network/nodes/standby_ports.h"
#include "server/system/log.h"

enum { POLL_INTERVAL_MS = 100 };

struct traffic {
    struct daemon *daemon;
    struct conditions *conditions;
    struct traffic_back_end back_ends[TRAFFIC_PATHS]; /* All zeroes if none is attached. */
    bool filters_standbys;
    uv_timer_t timer;             /* Polls for new tasks while any traffic is impaired. */
    struct buffer notified_tasks; /* Ids of the tasks that the back ends were last notified of. */
};

enum traffic_path traffic_path_of(const struct traffic_peer *a, const struct traffic_peer *b)
{
    if (a->kind == TRAFFIC_PEER_NODE && b->kind == TRAFFIC_PEER_NODE)
        return TRAFFIC_LINKS;
    if (a->kind == TRAFFIC_PEER_NODE || b->kind == TRAFFIC_PEER_NODE ||
        (a->kind != TRAFFIC_PEER_TASK && b->kind != TRAFFIC_PEER_TASK))
        return TRAFFIC_PATHS;
    return a->is_container || b->is_container ? TRAFFIC_CONTAINERS : TRAFFIC_PROCESSES;
}

/* ---- notifying the back ends */

static void list_tasks(const struct lab_inventory *inventory, struct buffer *out)
{
    buffer_clear(out);
    buffer_append_text(out, "tasks:");
    for (size_t i = 0; i < inventory->count; i++)
        buffer_append_text(out, inventory->tasks[i].id);
}

/* Returns the first error message, which the caller frees, or NULL. */
static char *notify_back_ends(struct traffic *traffic)
{
    char *first = NULL;

    list_tasks(&traffic->daemon->inventory, &traffic->notified_tasks);
    for (size_t i = 0; i < TRAFFIC_PATHS; i++) {
        const struct traffic_back_end *back_end = &traffic->back_ends[i];
        scope(text_free) char *problem =
            back_end->changed ? back_end->changed(back_end->owner, traffic->conditions) : NULL;

        if (problem)
            log_error("lab.traffic_failed error=\"%s\"", problem);
        if (!first)
            first = steal(problem);
    }
    standby_ports_update(traffic->daemon, &traffic->filters_standbys);
    return first;
}

static void poll_tasks(uv_timer_t *timer)
{
    struct traffic *traffic = timer->data;
    scope(buffer_fini) struct buffer tasks = {0};

    if (conditions_are_clear(traffic->conditions)) {
        uv_timer_stop(timer);
        return;
    }
    lab_inventory_refresh(&traffic->daemon->inventory);
    list_tasks(&traffic->daemon->inventory, &tasks);
    if (strcmp(buffer_text(&tasks), buffer_text(&traffic->notified_tasks)) != 0)
        free(notify_back_ends(traffic));
    else
        standby_ports_update(traffic->daemon, &traffic->filters_standbys);
}

/* ---- what a rule affects */

/* Return all current peers. The caller frees the result. */
static struct traffic_peer *list_peers(const struct daemon *daemon, size_t *out_count)
{
    const struct layout *layout = daemon->layout;
    struct traffic_peer *peers =
        mem_new_array(struct traffic_peer, 1 + 2 * layout->node_count + daemon->inventory.count);
    size_t count = 1; /* The outside. */

    for (size_t i = 0; i < layout->node_count; i++) {
        scope(text_free) char *balancer = layout_balancer(layout, i);

        peers[count++] = (struct traffic_peer){.kind = TRAFFIC_PEER_NODE, .node = i};
        if (balancer)
            peers[count++] = (struct traffic_peer){.kind = TRAFFIC_PEER_BALANCER, .node = i};
    }
    for (size_t i = 0; i < daemon->inventory.count; i++)
        peers[count++] = traffic_peer_of_task(&daemon->inventory.tasks[i]);
    *out_count = count;
    return peers;
}

/* Mark the paths that currently have a pair to which the rule applies. */
static void find_paths(const struct daemon *daemon, const struct traffic_rule *rule,
                       bool out[TRAFFIC_PATHS])
{
    size_t count;
    struct traffic_peer *peers = list_peers(daemon, &count);

    for (size_t a = 0; a < count; a++) {
        for (size_t b = a + 1; b < count; b++) {
            enum traffic_path path = traffic_path_of(&peers[a], &peers[b]);

            if (path != TRAFFIC_PATHS && !out[path])
                out[path] =
                    rule->latencies || traffic_rule_applies_between(rule, &peers[a], &peers[b]);
        }
    }
    free(peers);
}

static bool has_workers(const struct layout *layout, struct rule_end end)
{
    for (size_t i = layout->manager_count; i < layout->node_count; i++)
        if (end.kind != RULE_TARGET || end.target->nodes[i])
            return true;
    return false;
}

static bool can_touch_tasks(const struct traffic *traffic, const struct traffic_rule *rule)
{
    const struct layout *layout = traffic->daemon->layout;

    return rule->affects_tasks &&
           (!rule->affects_links || (has_workers(layout, rule->a) && has_workers(layout, rule->b)));
}

static char *unsupported_reason(const struct traffic_back_end *back_end,
                                const struct traffic_rule *rule)
{
    if (!back_end->changed)
        return mem_string("this lab cannot change the traffic of such tasks");
    return back_end->check_support ? back_end->check_support(back_end->owner, rule) : NULL;
}

/* Report which of a path's pairs the rule does not affect. If it would affect nothing at all,
 * return an error message that the caller frees. */
static char *check_unaffected(const struct traffic *traffic, struct fault *fault,
                              const struct traffic_rule *rule, const bool paths[TRAFFIC_PATHS],
                              size_t path)
{
    const struct traffic_back_end *back_end = &traffic->back_ends[path];
    bool is_all = false;
    scope(text_free) char *unaffected =
        back_end->find_unaffected ? back_end->find_unaffected(back_end->owner, rule, &is_all)
                                  : NULL;

    if (!unaffected)
        return NULL;
    for (size_t i = 0; i < TRAFFIC_PATHS; i++)
        is_all &= i == path || !paths[i];
    if (is_all)
        return mem_format("%s: %s", fault->text, unaffected);
    fault_report(fault, "only partly applied: %s", unaffected);
    touched_doubt(fault->touched, "was only partly applied");
    return NULL;
}

static char *check_rule(const struct traffic *traffic, struct fault *fault,
                        const struct traffic_rule *rule, bool may_be_partial)
{
    bool paths[TRAFFIC_PATHS] = {0};
    char *problem = NULL;

    find_paths(traffic->daemon, rule, paths);
    if (!rule->affects_tasks && !paths[TRAFFIC_LINKS])
        return mem_format("%s: there is no link between these; add `tasks` to target their tasks",
                          fault->text);
    if (rule->affects_tasks && strcmp(traffic->daemon->layout->options.runtime, "process") == 0 &&
        has_workers(traffic->daemon->layout, rule->a) &&
        has_workers(traffic->daemon->layout, rule->b))
        paths[TRAFFIC_PROCESSES] = true; /* For tasks that start later. */
    if (!paths[TRAFFIC_LINKS] && !paths[TRAFFIC_CONTAINERS] && !paths[TRAFFIC_PROCESSES])
        fault_report(fault, "nothing currently running has such traffic");
    for (size_t i = 0; i < TRAFFIC_PATHS; i++) {
        scope(text_free) char *reason =
            paths[i] ? unsupported_reason(&traffic->back_ends[i], rule) : NULL;

        if (reason && (!may_be_partial || !paths[TRAFFIC_LINKS]))
            return mem_format("%s: %s", fault->text, reason);
        if (reason)
            fault_report(fault, "only partly applied: %s", reason);
        if (reason && traffic->daemon->inventory.count > 0)
            touched_doubt(fault->touched, "was only partly applied");
    }
    for (size_t i = 0; i < TRAFFIC_PATHS && !problem; i++)
        problem = paths[i] ? check_unaffected(traffic, fault, rule, paths, i) : NULL;
    return problem;
}

/* ---- faults */

char *traffic_add_rule(struct traffic *traffic, struct fault *fault,
                       const struct traffic_rule *rule, bool may_be_partial)
{
    char *problem = rule->http.kind ? NULL : check_rule(traffic, fault, rule, may_be_partial);

    if (!problem) {
        conditions_add(traffic->conditions, fault->number, rule);
        uv_timer_start(&traffic->timer, poll_tasks, POLL_INTERVAL_MS, POLL_INTERVAL_MS);
        problem = notify_back_ends(traffic);
    }
    if (problem)
        traffic_remove_rules(traffic, fault);
    return problem;
}

void traffic_remove_rules(struct traffic *traffic, const struct fault *fault)
{
    conditions_remove(traffic->conditions, fault->number);
    free(notify_back_ends(traffic));
}

/* Only containers have routes. */
void traffic_set_dark_zones(struct traffic *traffic, unsigned zones)
{
    if (!layout_has_containers(&traffic->daemon->layout->options) ||
        !conditions_set_dark_zones(traffic->conditions, zones))
        return;
    uv_timer_start(&traffic->timer, poll_tasks, POLL_INTERVAL_MS, POLL_INTERVAL_MS);
    free(notify_back_ends(traffic));
}

char *traffic_reset(struct traffic *traffic, struct fault *fault, const struct traffic_rule *rule)
{
    char *problem = check_rule(traffic, fault, rule, false);
    size_t count = 0;

    if (problem)
        return problem;
    for (size_t i = 0; i < TRAFFIC_PATHS; i++) {
        const struct traffic_back_end *back_end = &traffic->back_ends[i];
        size_t reset = back_end->reset ? back_end->reset(back_end->owner, rule) : 0;

        if (i == TRAFFIC_LINKS ? rule->affects_links : can_touch_tasks(traffic, rule))
            touched_add(fault->touched, i == TRAFFIC_LINKS ? TOUCHED_LINKS : TOUCHED_CONNECTIONS,
                        reset);
        count += reset;
    }
    fault_report(fault, "%zu connections reset", count);
    return NULL;
}

void traffic_count_touched(const struct traffic *traffic, const struct fault *fault,
                           const struct traffic_rule *rule, json_t *tally)
{
    for (size_t i = 0; i < TRAFFIC_PATHS && can_touch_tasks(traffic, rule); i++)
        if (traffic->back_ends[i].count_touched)
            traffic->back_ends[i].count_touched(traffic->back_ends[i].owner, fault->number, tally);
}

/* ---- lifecycle */

struct traffic *traffic_new(struct daemon *daemon)
{
    struct traffic *traffic = mem_new(struct traffic);
    const struct layout_options *options = &daemon->layout->options;
    struct latencies latencies;

    free(latencies_parse(options->latencies, options->zones, &latencies)); /* Validated earlier. */
    traffic->daemon = daemon;
    traffic->conditions = conditions_new(daemon->layout, &latencies);
    uv_timer_init(&daemon->loop, &traffic->timer);
    traffic->timer.data = traffic;
    uv_timer_start(&traffic->timer, poll_tasks, 0, POLL_INTERVAL_MS);
    return traffic;
}

static void on_closed(uv_handle_t *timer)
{
    struct traffic *traffic = timer->data;

    conditions_free(traffic->conditions);
    buffer_fini(&traffic->notified_tasks);
    free(traffic);
}

void traffic_close(struct traffic *traffic)
{
    uv_close((uv_handle_t *)&traffic->timer, on_closed);
}

void traffic_attach(struct traffic *traffic, enum traffic_path path,
                    const struct traffic_back_end *back_end)
{
    traffic->back_ends[path] = *back_end;
}

const struct conditions *traffic_conditions(const struct traffic *traffic)
{
    return traffic->conditions;
}
