/*
 * Builds the faults of a result from the lab's fault log, adding each fault's statement and
 * recovery.
 */
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/faults/touched.h"
#include "server/lab/report/recovery.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"
#include "server/lab/world.h"

struct listing {
    const struct scenario_run *run;
    const json_t *entries; /* Entries of the lab's fault log. */
    const json_t *statements;
    struct disturbances disturbances;
    size_t next_step; /* Steps before this one are already matched with their faults. */
    json_t *counts;   /* For result_name(). */
};

/* Return one of a logged fault's times, relative to the start of the scenario. */
static json_int_t time_of(const struct listing *listing, size_t fault, const char *key)
{
    return reply_number(json_array_get(listing->entries, fault), key) -
           listing->run->timeline->start_ms;
}

/* Return the step during which a fault started. Several steps may share a millisecond, so the first
 * one that sent this order is preferred; *out_is_own is set if there is one. `chaos` sends orders
 * with other names, and so may another user of the lab. */
static size_t step_of(struct listing *listing, size_t fault, bool *out_is_own)
{
    const struct scenario *scenario = listing->run->scenario;
    const char *name = reply_text(json_array_get(listing->entries, fault), "verb");
    json_int_t at_ms = time_of(listing, fault, "beganMs");
    size_t step = 0;

    *out_is_own = false;
    for (size_t i = 0; i < scenario->step_count && !*out_is_own; i++) {
        const json_t *statement = json_array_get(listing->statements, i);

        if (report_is(statement, "outcome", "unplayed") ||
            reply_number(statement, "beganMs") > at_ms)
            break;
        step = i;
        *out_is_own = i >= listing->next_step && reply_number(statement, "endedMs") >= at_ms &&
                      !report_is(statement, "outcome", "failed") && name &&
                      strcmp(scenario->steps[i].command, name) == 0;
    }
    if (*out_is_own)
        listing->next_step = step + 1;
    return step;
}

/* Return the last log entry of a fault. `kill every worker` sends one order per worker, but counts
 * as one fault. */
static size_t last_order_of(const struct listing *listing, size_t fault, size_t step)
{
    const struct scenario *scenario = listing->run->scenario;
    const struct scenario_step *own = &scenario->steps[step];
    json_int_t ended_ms = reply_number(json_array_get(listing->statements, step), "endedMs");
    size_t last = fault, max_orders = 1;

    if (own->arg_count > 0 && strcmp(own->args[0], "every manager") == 0)
        max_orders = scenario->layout->manager_count;
    if (own->arg_count > 0 && strcmp(own->args[0], "every worker") == 0)
        max_orders = scenario->layout->node_count - scenario->layout->manager_count;
    while (last + 1 < fault + max_orders &&
           report_is(json_array_get(listing->entries, last + 1), "verb", own->command) &&
           time_of(listing, last + 1, "beganMs") <= ended_ms)
        last++;
    return last;
}

/* Return when the last of these orders ended, or NULL if one is still active. The caller frees the
 * result. */
static json_t *end_of(const struct listing *listing, size_t first, size_t last)
{
    json_int_t end_ms = 0;

    for (size_t i = first; i <= last; i++) {
        if (!json_object_get(json_array_get(listing->entries, i), "endedMs"))
            return NULL;
        end_ms = MAX(end_ms, time_of(listing, i, "endedMs"));
    }
    return json_integer(end_ms);
}

static struct recovery compute_recovery(const struct listing *listing, size_t fault, size_t last)
{
    json_int_t from_ms = time_of(listing, fault, "beganMs");
    json_int_t until_ms = listing->run->watched->end_ms;

    for (size_t i = last + 1; i < json_array_size(listing->entries); i++) {
        json_int_t next_ms = time_of(listing, i, "beganMs");

        if (next_ms >= from_ms + RECOVERY_TOGETHER_MS && next_ms < until_ms)
            until_ms = next_ms - 1;
    }
    return recovery_of(&listing->disturbances, (unsigned)from_ms, (unsigned)until_ms);
}

static json_t *recovery_json(struct recovery recovery, unsigned aws_speed)
{
    static const struct {
        const char *outcome, *phrase;
    } rows[] = {[RECOVERY_UNDISTURBED] = {"undisturbed", "was not disturbed in"},
                [RECOVERY_RECOVERED] = {"recovered", "recovered after"},
                [RECOVERY_UNRECOVERED] = {"unrecovered", "did not recover in"}};
    scope(text_free) char *time = world_format_ms(aws_speed, recovery.ms);

    return json_pack("{s:s, s:I, s:s?, s:o}", "outcome", rows[recovery.outcome].outcome, "ms",
                     (json_int_t)recovery.ms, "cause", recovery.cause, "summary",
                     json_sprintf("%s %s", rows[recovery.outcome].phrase, time));
}

/* Return a phrase that follows "the fault in line 5", or NULL. */
static json_t *doubt_of(const json_t *touched, bool should_hit)
{
    if (should_hit && touched_missed_unit(touched))
        return json_sprintf("touched no %s", touched_missed_unit(touched));
    return json_incref(json_object_get(touched, "doubt"));
}

/* *out_last is set to the last log entry that belongs to the fault. */
static json_t *fault_json(struct listing *listing, size_t fault, size_t *out_last)
{
    const json_t *entry = json_array_get(listing->entries, fault);
    bool is_own;
    size_t index = step_of(listing, fault, &is_own);
    const struct scenario_step *step = &listing->run->scenario->steps[index];
    const char *text =
        is_own || !reply_text(entry, "text") ? step->text : reply_text(entry, "text");
    size_t last = is_own ? last_order_of(listing, fault, index) : fault;
    json_t *touched = json_object(), *doubt;

    for (size_t i = fault; i <= last; i++)
        touched_add_all(touched, json_object_get(json_array_get(listing->entries, i), "touched"));
    /* `chaos` may well miss, and a manager has no tasks. */
    doubt = doubt_of(touched, is_own && (step->aims_at_tasks || !step->aims_at_manager));
    json_object_del(touched, "doubt");
    *out_last = last;
    return json_pack(
        "{s:i, s:o, s:o, s:I, s:o?, s:o, s:o, s:o?, s:b, s:b}", "line", (int)step->line, "text",
        reply_string(text), "name", result_name(listing->counts, text), "beganMs",
        time_of(listing, fault, "beganMs"), "endedMs", end_of(listing, fault, last), "recovery",
        recovery_json(compute_recovery(listing, fault, last),
                      listing->run->scenario->layout->options.aws_speed),
        "touched", touched, "doubt", doubt, "isAimed", is_own && step->aims_at_tasks, "hasMissed",
        touched_missed_unit(touched) != NULL);
}

/* Return a note about what is missing from the list, or NULL. */
static const char *missing_data_note(const struct listing *listing)
{
    const struct scenario_run *run = listing->run;

    if (!run->watched->fault_log && run->timeline->line_count > 0)
        return "the lab did not report its faults, so no recovery was measured";
    if (reply_number(run->watched->fault_log, "dropped") > 0 && time_of(listing, 0, "beganMs") > 0)
        return "there were more faults than the lab's log holds; the earliest are missing";
    return NULL;
}

void result_add_faults(const struct scenario_run *run, json_t *result)
{
    struct listing listing = {
        .run = run,
        .entries = json_object_get(run->watched->fault_log, "faults"),
        .statements = json_object_get(result, "statements"),
        .disturbances = disturbances_find(run->scenario, run->watched, run->timeline),
        .counts = json_object(),
    };
    json_t *faults = json_array();

    for (size_t i = 0; i < json_array_size(listing.entries); i++) {
        json_int_t at_ms = time_of(&listing, i, "beganMs");

        if (at_ms >= 0 && at_ms < run->watched->end_ms)
            json_array_append_new(faults, fault_json(&listing, i, &i));
    }
    if (missing_data_note(&listing))
        json_array_append_new(json_object_get(result, "notes"),
                              json_string(missing_data_note(&listing)));
    json_object_set_new(result, "faults", faults);
    json_decref(listing.counts);
    disturbances_fini(&listing.disturbances);
}
