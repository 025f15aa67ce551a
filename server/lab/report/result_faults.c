/*
 * The faults of a result: the lab's log of them, with each fault's statement and its recovery.
 */
#include <string.h>
#include <sys/param.h>

#include "server/cli/reply.h"
#include "server/lab/report/recovery.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"

struct listing {
    const struct playing *playing;
    const json_t *entries; /* Of the lab's log. */
    const json_t *statements;
    struct disturbances disturbances;
    size_t next_step; /* The steps before it have their faults. */
    json_t *counts;   /* For result_name(). */
};

/* A time of a fault in the log, since the beginning of the scenario. */
static json_int_t time_of(const struct listing *listing, size_t fault, const char *key)
{
    return reply_number(json_array_get(listing->entries, fault), key) -
           listing->playing->account->began_ms;
}

/* The step during which a fault began. Several may share a millisecond, so the first that gave this
 * order is preferred; *out_is_own says whether there is one. `chaos` gives orders of other names,
 * and so may somebody else who uses the lab. */
static size_t step_of(struct listing *listing, size_t fault, bool *out_is_own)
{
    const struct scenario *scenario = listing->playing->scenario;
    const char *verb = reply_text(json_array_get(listing->entries, fault), "verb");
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
                      !report_is(statement, "outcome", "failed") && verb &&
                      strcmp(scenario->steps[i].verb, verb) == 0;
    }
    if (*out_is_own)
        listing->next_step = step + 1;
    return step;
}

/* `kill every worker` gives an order for each, and is one fault. Returns the last of them. */
static size_t last_order_of(const struct listing *listing, size_t fault, size_t step)
{
    const struct scenario *scenario = listing->playing->scenario;
    const struct scenario_step *own = &scenario->steps[step];
    json_int_t ended_ms = reply_number(json_array_get(listing->statements, step), "endedMs");
    size_t last = fault, most = 1;

    if (own->arg_count > 0 && strcmp(own->args[0], "every manager") == 0)
        most = scenario->layout->manager_count;
    if (own->arg_count > 0 && strcmp(own->args[0], "every worker") == 0)
        most = scenario->layout->node_count - scenario->layout->manager_count;
    while (last + 1 < fault + most &&
           report_is(json_array_get(listing->entries, last + 1), "verb", own->verb) &&
           time_of(listing, last + 1, "beganMs") <= ended_ms)
        last++;
    return last;
}

/* Gives when the last of these orders had no effect any more; NULL: one still has. */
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

static struct recovery recover(const struct listing *listing, size_t fault, size_t last)
{
    json_int_t from_ms = time_of(listing, fault, "beganMs");
    json_int_t until_ms = listing->playing->watched->end_ms;

    for (size_t i = last + 1; i < json_array_size(listing->entries); i++) {
        json_int_t next_ms = time_of(listing, i, "beganMs");

        if (next_ms >= from_ms + RECOVERY_TOGETHER_MS && next_ms < until_ms)
            until_ms = next_ms - 1;
    }
    return recovery_of(&listing->disturbances, (unsigned)from_ms, (unsigned)until_ms);
}

static json_t *recovery_json(struct recovery recovery)
{
    static const struct {
        const char *outcome, *words;
    } rows[] = {[RECOVERY_UNDISTURBED] = {"undisturbed", "was not disturbed in"},
                [RECOVERY_RECOVERED] = {"recovered", "recovered after"},
                [RECOVERY_UNRECOVERED] = {"unrecovered", "did not recover in"}};

    return json_pack("{s:s, s:I, s:s?, s:o}", "outcome", rows[recovery.outcome].outcome, "ms",
                     (json_int_t)recovery.ms, "cause", recovery.cause, "summary",
                     json_sprintf("%s %.1f s", rows[recovery.outcome].words, recovery.ms / 1000.0));
}

/* *out_last: the last entry of the log that is part of it. */
static json_t *fault_json(struct listing *listing, size_t fault, size_t *out_last)
{
    const json_t *entry = json_array_get(listing->entries, fault);
    bool is_own;
    size_t index = step_of(listing, fault, &is_own);
    const struct scenario_step *step = &listing->playing->scenario->steps[index];
    const char *text =
        is_own || !reply_text(entry, "text") ? step->text : reply_text(entry, "text");
    size_t last = is_own ? last_order_of(listing, fault, index) : fault;

    *out_last = last;
    return json_pack("{s:i, s:o, s:o, s:I, s:o?, s:o}", "line", (int)step->line, "text",
                     reply_string(text), "name", result_name(listing->counts, text), "beganMs",
                     time_of(listing, fault, "beganMs"), "endedMs", end_of(listing, fault, last),
                     "recovery", recovery_json(recover(listing, fault, last)));
}

/* What the list lacks; NULL: nothing. */
static const char *gap_of(const struct listing *listing)
{
    const struct playing *playing = listing->playing;

    if (!playing->watched->fault_log && playing->account->line_count > 0)
        return "the lab did not tell its faults, so no recovery was measured";
    if (reply_number(playing->watched->fault_log, "dropped") > 0 &&
        time_of(listing, 0, "beganMs") > 0)
        return "there were more faults than a lab remembers: the earliest are missing";
    return NULL;
}

void result_add_faults(const struct playing *playing, json_t *result)
{
    struct listing listing = {
        .playing = playing,
        .entries = json_object_get(playing->watched->fault_log, "faults"),
        .statements = json_object_get(result, "statements"),
        .disturbances = disturbances_find(playing->scenario, playing->watched, playing->account),
        .counts = json_object(),
    };
    json_t *faults = json_array();

    for (size_t i = 0; i < json_array_size(listing.entries); i++) {
        json_int_t at_ms = time_of(&listing, i, "beganMs");

        if (at_ms >= 0 && at_ms < playing->watched->end_ms)
            json_array_append_new(faults, fault_json(&listing, i, &i));
    }
    if (gap_of(&listing))
        json_array_append_new(json_object_get(result, "notes"), json_string(gap_of(&listing)));
    json_object_set_new(result, "faults", faults);
    json_decref(listing.counts);
    disturbances_fini(&listing.disturbances);
}
