/*
 * Sends a scenario's orders and faults to the lab's daemon.
 */
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/control.h"
#include "server/lab/rehearsal/play/play.h"

enum { ORDER_TIMEOUT_MS = 30 * 1000 };

/* Send a request to the lab. Takes ownership of `request`. Returns the response, or a substitute
 * with an error. The caller frees the result. */
static json_t *query_lab(const struct rehearsal *rehearsal, json_t *request)
{
    json_t *response = NULL;
    int r = control_request(rehearsal->options.dir, request, ORDER_TIMEOUT_MS, &response);

    json_decref(request);
    if (r == 0)
        return response;
    return json_pack("{s:b, s:s}", "ok", 0, "error",
                     r == CONTROL_ABSENT ? "the lab has stopped" : strerror(-r));
}

json_t *play_status(const struct rehearsal *rehearsal)
{
    json_t *response = query_lab(rehearsal, json_pack("{s:s}", "verb", "status"));
    json_t *status = json_incref(json_object_get(response, "status"));

    json_decref(response);
    return status;
}

void play_note_term(struct rehearsal *rehearsal, const json_t *status)
{
    if (reply_text(status, "leader"))
        rehearsal->term = reply_number(status, "term");
}

/* ---- resolving arguments at run time */

/* Choose a running node at random; NULL if there is none. */
static const char *choose(struct rehearsal *rehearsal, const json_t *nodes)
{
    const char *names[LAYOUT_ZONES_MAX * LAYOUT_ZONE_WORKERS_MAX];
    size_t count = 0, i;
    const json_t *node;

    json_array_foreach(nodes, i, node)
    {
        if (strcmp(reply_text(node, "state"), "running") == 0 &&
            count < sizeof names / sizeof *names)
            names[count++] = reply_text(node, "name");
    }
    return count > 0 ? names[rng_below(&rehearsal->rng, count)] : NULL;
}

/* Return the zone that `word` names, or the zone of the node that it names. */
static const char *zone_of(const struct layout *layout, const char *word)
{
    size_t node;

    if (layout_find(layout, word, &node) == 0)
        return layout_zone_of(layout, node);
    return text_starts_with(word, "zone:") ? word + strlen("zone:") : word;
}

/* Choose the zone of a service or member. Returns like target_resolve(). */
static char *choose_zone_of(struct rehearsal *rehearsal, const char *argument)
{
    scope(text_free) char *text = mem_string(argument);
    struct lab_inventory inventory;
    struct words words = {0};
    struct target target;
    char *problem;

    words_split(&words, text);
    target_read(&words, rehearsal->scenario->layout, &target); /* The parser has validated it. */
    lab_inventory_init(&inventory, rehearsal->scenario->layout, rehearsal->options.dir);
    lab_inventory_refresh(&inventory);
    problem = target_resolve(&target, &(struct target_context){.inventory = &inventory});
    snprintf(rehearsal->old, sizeof rehearsal->old, "%s", problem ? "" : target.place);
    lab_inventory_fini(&inventory);
    target_fini(&target);
    words_fini(&words);
    return problem;
}

/* Return the node or zone that `word` refers to, or "" if there is none. *out_problem may then be
 * set to a message, which the caller frees. */
static const char *resolve(struct rehearsal *rehearsal, const char *word, const json_t *status,
                           char **out_problem)
{
    bool is_zone = strcmp(word, "zone of leader") == 0 || strcmp(word, "random zone") == 0;
    const char *name;

    if (!is_zone && text_starts_with(word, "zone of ")) {
        *out_problem = choose_zone_of(rehearsal, word);
        return rehearsal->old;
    }
    if (strcmp(word, "old") == 0)
        return rehearsal->old;
    if (strcmp(word, "leader") == 0 || strcmp(word, "zone of leader") == 0)
        name = reply_text(status, "leader");
    else if (strcmp(word, "random worker") == 0 || strcmp(word, "random zone") == 0)
        name = choose(rehearsal, json_object_get(status, "workers"));
    else if (strcmp(word, "random manager") == 0)
        name = choose(rehearsal, json_object_get(status, "managers"));
    else
        return word;
    if (name && is_zone)
        snprintf(rehearsal->old, sizeof rehearsal->old, "zone:%s",
                 zone_of(rehearsal->scenario->layout, name));
    else
        snprintf(rehearsal->old, sizeof rehearsal->old, "%s", name ? name : "");
    return rehearsal->old;
}

/* ---- requests: each returns NULL, or an error message that the caller frees */

/* Takes ownership of `request`. `output` may be NULL. */
static char *send_order(struct rehearsal *rehearsal, json_t *request, json_t *output)
{
    json_t *response = query_lab(rehearsal, request);
    char *error = mem_string(reply_text(response, "error"));

    if (reply_text(response, "chosen"))
        snprintf(rehearsal->old, sizeof rehearsal->old, "%s", reply_text(response, "chosen"));
    json_array_extend(output, json_object_get(response, "said"));
    json_decref(response);
    return error;
}

/* Takes ownership of `args`. */
static json_t *order_request(const struct scenario_step *step, json_t *args)
{
    return json_pack("{s:s, s:o, s:b, s:b}", "verb", step->command, "args", args, "one_way",
                     step->one_way, "tasks", step->kills_tasks);
}

/* Succeeds if the order applies to at least one node. */
static char *send_to_each(struct rehearsal *rehearsal, const struct scenario_step *step,
                          const json_t *nodes, json_t *output)
{
    scope(text_free) char *error = mem_format("there is no %s", step->args[0] + strlen("every "));
    size_t done = 0, i;
    const json_t *node;

    json_array_foreach(nodes, i, node)
    {
        free(error);
        error = send_order(rehearsal,
                           order_request(step, json_pack("[s]", reply_text(node, "name"))), NULL);
        done += !error;
    }
    if (done == 0)
        return steal(error);
    json_array_append_new(output,
                          json_sprintf("applied to %zu of %zu", done, json_array_size(nodes)));
    return NULL;
}

static char *send_plain(struct rehearsal *rehearsal, const struct scenario_step *step,
                        const json_t *status, json_t *output)
{
    json_t *args;

    if (strcmp(step->args[0], "every worker") == 0)
        return send_to_each(rehearsal, step, json_object_get(status, "workers"), output);
    if (strcmp(step->args[0], "every manager") == 0)
        return send_to_each(rehearsal, step, json_object_get(status, "managers"), output);
    args = json_array();
    for (size_t i = 0; i < step->arg_count; i++) {
        scope(text_free) char *problem = NULL;
        const char *name = resolve(rehearsal, step->args[i], status, &problem);

        if (!*name) {
            json_decref(args);
            return problem ? steal(problem) : mem_format("there is no %s now", step->args[i]);
        }
        json_array_append_new(
            args, json_string(step->of_zone ? zone_of(rehearsal->scenario->layout, name) : name));
    }
    return send_order(rehearsal, order_request(step, args), output);
}

char *play_order_quietly(struct rehearsal *rehearsal, const struct scenario_step *step,
                         json_t *output)
{
    json_t *status = play_status(rehearsal);
    char *error;

    play_note_term(rehearsal, status);
    if (step->kind == SCENARIO_FAULT)
        error = send_order(rehearsal,
                           json_pack("{s:s, s:[o], s:s, s:I}", "verb", "inject", "args",
                                     reply_string(step->text), "old", rehearsal->old, "seed",
                                     (json_int_t)(rng_next(&rehearsal->rng) >> 1)),
                           output);
    else if (step->kind == SCENARIO_HEAL)
        error = send_order(rehearsal,
                           json_pack("{s:s, s:[o]}", "verb", "withdraw", "args",
                                     reply_string(step->text + strlen("heal "))),
                           output);
    else
        error = send_plain(rehearsal, step, status, output);
    json_decref(status);
    return error;
}

void play_order(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    json_t *output = json_array();
    scope(text_free) char *error = play_order_quietly(rehearsal, step, output);

    for (size_t i = 0; i < json_array_size(output); i++)
        play_log(rehearsal, "%s", json_string_value(json_array_get(output, i)));
    if (error)
        play_fail(rehearsal, "%s", error);
    json_decref(output);
}
