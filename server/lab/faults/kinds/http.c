/*
 * Faults in the HTTP requests that tasks receive. Each is a rule of the traffic conditions, which
 * the relay applies to plain processes, and detours to containers.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/network/conditions/quantity.h"
#include "server/lab/network/containers/detours.h"
#include "server/lab/network/containers/task_location.h"

/* ---- parsing */

void fault_http_read_text(struct words *words, const char *text, char out[HTTP_FAULT_TEXT_SIZE])
{
    if (snprintf(out, HTTP_FAULT_TEXT_SIZE, "%s", text) >= HTTP_FAULT_TEXT_SIZE)
        words_refuse(words, "%.20s...: expected at most %d characters", text,
                     HTTP_FAULT_TEXT_SIZE - 1);
}

struct traffic_rule *fault_http_read(struct fault *fault, struct words *words,
                                     const struct layout *layout,
                                     bool (*read_option)(struct traffic_rule *, struct words *))
{
    struct traffic_rule *rule = fault->own;

    rule->a = (struct rule_end){RULE_TARGET, fault_read_target(fault, words, layout)};
    rule->http.share_ppm = IMPAIRMENT_LOSS_ALL;
    fault->needs_relay = fault->is_only_for_tasks = true;
    while (!words->problem && words->next < words->count && !words_peek(words, "for")) {
        if (text_ends_with(words->all[words->next], "%"))
            rule->http.share_ppm = quantity_ppm(words, words_next(words, "a percentage"));
        else if (!read_option(rule, words))
            break;
    }
    return rule;
}

static bool read_selection(struct traffic_rule *rule, struct words *words)
{
    if (words_accept(words, "port")) {
        rule->port = quantity_port(words);
        return true;
    }
    if (!words_accept(words, "path"))
        return false;
    fault_http_read_text(words, words_next(words, "a path, such as /orders"), rule->http.path);
    if (*rule->http.path != '/' || strchr(rule->http.path, '*'))
        words_refuse(words, "%s: expected the start of a path, such as /orders", rule->http.path);
    return true;
}

static bool read_status_or_selection(struct traffic_rule *rule, struct words *words)
{
    if (rule->http.status || !isdigit((unsigned char)*words->all[words->next]))
        return read_selection(rule, words);
    rule->http.status = words_number(words, UINT16_MAX);
    if (!http_fault_reason(rule->http.status))
        words_refuse(words, "%u: expected a status from 400 to 599", rule->http.status);
    return true;
}

static void read_http_error(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = fault_http_read(fault, words, layout, read_status_or_selection);

    rule->http.kind = HTTP_FAULT_ERROR;
    if (!rule->http.status)
        rule->http.status = 503;
}

static void read_lost_response(struct fault *fault, struct words *words,
                               const struct layout *layout)
{
    fault_http_read(fault, words, layout, read_selection)->http.kind = HTTP_FAULT_LOST_RESPONSE;
}

/* ---- applying */

char *fault_http_limitations(const struct layout_options *options)
{
    return mem_format("HTTPS, HTTP/2 and networkMode host%s",
                      layout_has_relay(options) || strcmp(options->runtime, "runc") == 0
                          ? ""
                          : "; and plain processes, unless the lab is started with --relay");
}

static const char *http_obstacle_of(const struct daemon *daemon, const struct lab_task *task)
{
    if (*task->spec->runtime)
        return task_location_is_on_machine(task)
                   ? "the requests of containers with networkMode host cannot be intercepted"
                   : NULL;
    return relay_process_lack(&daemon->relay);
}

/* Return the number of tasks that are reached, and why another one is not. */
static size_t survey(struct fault *fault, const struct daemon *daemon, const char **out_obstacle)
{
    size_t reached = 0;

    *out_obstacle = NULL;
    for (size_t i = 0; i < daemon->inventory.count; i++) {
        const struct lab_task *task = &daemon->inventory.tasks[i];
        const char *obstacle = http_obstacle_of(daemon, task);

        if (!target_has_task(&fault->targets[0], task))
            continue;
        reached += !obstacle;
        *out_obstacle = obstacle ? obstacle : *out_obstacle;
    }
    if (*out_obstacle)
        touched_doubt(fault->touched, "was only partly applied");
    return reached;
}

void fault_http_end(struct fault *fault, struct daemon *daemon)
{
    detours_remove(daemon->detours, fault);
    traffic_remove_rules(daemon->traffic, fault);
}

char *fault_http_begin(struct fault *fault, struct daemon *daemon)
{
    const char *obstacle;
    size_t reached = survey(fault, daemon, &obstacle);
    scope(text_free) char *problem = NULL;

    if (reached == 0)
        return mem_format("%s: %s", fault->text, obstacle ? obstacle : "no task runs there");
    problem = traffic_add_rule(daemon->traffic, fault, fault->own, false);
    if (!problem)
        problem = detours_sync(daemon->detours, fault, fault->own);
    if (problem) {
        fault_http_end(fault, daemon);
        return mem_format("%s: %s", fault->text, problem);
    }
    fault_report(fault, "reached: %zu task%s", reached, reached == 1 ? "" : "s");
    if (obstacle)
        fault_report(fault, "only partly applied: %s", obstacle);
    return NULL;
}

bool fault_http_maintain(struct fault *fault, struct daemon *daemon)
{
    scope(text_free) char *problem = detours_sync(daemon->detours, fault, fault->own);
    const char *obstacle;

    survey(fault, daemon, &obstacle);
    if (problem)
        touched_doubt(fault->touched, "was only partly applied");
    return true;
}

void fault_http_count(const struct fault *fault, struct daemon *daemon, json_t *tally)
{
    relay_process_count(&daemon->relay, fault->number, TOUCHED_REQUESTS, tally);
}

const struct fault_kind fault_http_error = {
    .name = "http-error",
    .usage = "TARGET [503] [20%] [port 80] [path /orders]",
    .summary = "HTTP requests get this status, and do not reach the tasks",
    .read = read_http_error,
    FAULT_OF_HTTP,
};

const struct fault_kind fault_lost_response = {
    .name = "lost-response",
    .usage = "TARGET [20%] [port 80] [path /orders]",
    .summary =
        "the tasks handle HTTP requests, but the client gets a reset instead of the response",
    .read = read_lost_response,
    FAULT_OF_HTTP,
};
