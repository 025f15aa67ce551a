/*
 * Parses `expect` and `wait`, and their conditions.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/operations/op_history.h"
#include "server/lab/rehearsal/read/reading.h"

#define DIGITS "0123456789"

/* ---- request conditions */

/* Parse a percentage from 0 to 100 with up to four decimals, followed by `suffix`. The result is in
 * millionths. */
static bool parse_percent(const char *text, const char *suffix, unsigned *out)
{
    size_t whole = strspn(text, DIGITS);
    size_t decimals = text[whole] == '.' ? strspn(text + whole + 1, DIGITS) : 0;
    unsigned value = 0;

    if (whole == 0 || whole > 3 || decimals > 4 ||
        strcmp(text + whole + (decimals ? decimals + 1 : 0), suffix) != 0)
        return false;
    for (size_t i = 0; i < whole; i++)
        value = value * 10 + (unsigned)(text[i] - '0');
    for (size_t i = 0; i < 4; i++)
        value = value * 10 + (i < decimals ? (unsigned)(text[whole + 1 + i] - '0') : 0);
    *out = value;
    return value <= OBJECTIVE_WHOLE;
}

static void read_share(struct words *words, struct objective *out)
{
    const char *text = words_next(words, "a percentage, such as 99.9%");

    if (!parse_percent(text, "%", &out->share))
        words_refuse(words, "%s: expected a percentage, such as 99.9%%", text);
}

static void read_time(struct words *words, struct objective *out)
{
    out->ms = words_time(words, READING_TIME_MAX_MS);
    if (out->ms == 0)
        words_refuse(words, "%s: expected a time above 0", words->text);
}

static void read_bound(struct words *words, struct objective *out)
{
    out->is_lower_bound = words_accept(words, "over");
    if (!out->is_lower_bound && !words_accept(words, "under"))
        words_refuse(words, "%s: expected under or over, and a time", words->text);
    read_time(words, out);
}

static void read_answers(struct words *words, struct objective *out)
{
    out->kind = OBJECTIVE_ANSWERS;
    if (words_accept(words, "at"))
        words_expect(words, "least");
    read_share(words, out);
    if (words_accept(words, "under"))
        read_time(words, out);
}

static void read_lost(struct words *words, struct objective *out)
{
    words_expect(words, "at");
    out->is_lower_bound = words_accept(words, "least");
    if (!out->is_lower_bound)
        words_expect(words, "most");
    if (words->next < words->count && strpbrk(words->all[words->next], "%.")) {
        out->kind = OBJECTIVE_LOST_SHARE;
        read_share(words, out);
    } else {
        out->kind = OBJECTIVE_LOST_COUNT;
        out->count = words_number(words, LOAD_STATS_REQUESTS_MAX);
    }
}

static bool accept_gap(struct words *words)
{
    if (!words_accept(words, "longest"))
        return words_accept(words, "gap");
    words_expect(words, "gap");
    return true;
}

static void read_objective(struct words *words, struct objective *out)
{
    const char *word;

    if (accept_gap(words)) {
        out->kind = OBJECTIVE_GAP;
        read_bound(words, out);
        return;
    }
    word = words_next(words, "running, stable, answers, lost or another condition");
    if (strcmp(word, "answers") == 0) {
        read_answers(words, out);
    } else if (strcmp(word, "lost") == 0) {
        read_lost(words, out);
    } else if (*word == 'p' && parse_percent(word + 1, "", &out->share)) {
        out->kind = OBJECTIVE_PERCENTILE;
        read_bound(words, out);
    } else {
        words_refuse(words,
                     "%s: expected running, stable, rolled back, answers, lost, a percentile such "
                     "as p99, longest gap or kept its writes; or prints, completes, did nothing "
                     "twice or linearizable",
                     word);
    }
}

/* ---- service conditions */

static bool records_baseline(const struct scenario_step *step)
{
    return (step->kind == SCENARIO_WAIT || step->kind == SCENARIO_EXPECT) &&
           (step->condition == SCENARIO_STABLE ||
            (step->condition == SCENARIO_RUNNING && step->zone < 0));
}

/* "restarted" compares with tasks that were seen running earlier, so a `wait` for them must come
 * first. */
static void check_was_seen(struct reading *reading, size_t service)
{
    const struct scenario *scenario = reading->scenario;

    for (size_t i = scenario->step_count - 1; i-- > 0;) {
        const struct scenario_step *step = &scenario->steps[i];

        if (step->service == SCENARIO_ALL_SERVICES ? service >= step->service_count
                                                   : step->service != service)
            continue;
        if (step->kind == SCENARIO_SERVICE || step->kind == SCENARIO_DEPLOY)
            break;
        if (records_baseline(step))
            return;
    }
    words_refuse(&reading->words, "restarted since when? Add `wait until %s running N` first",
                 scenario->services[service]);
}

static void check_services_are_known(struct reading *reading)
{
    if (reading->has_compose)
        words_refuse(&reading->words,
                     "%s: after `compose`, name the service, as PROJECT-SERVICE; after "
                     "`terraform`, name it too",
                     reading->words.text);
}

/* Parse "task of web", or "task" alone for every service. */
static void read_task_condition(struct reading *reading, enum scenario_condition condition)
{
    struct scenario_step *step = last_step(reading);

    words_expect(&reading->words, "task");
    if (words_accept(&reading->words, "of"))
        step->service = reading_service_name(reading);
    else
        check_services_are_known(reading);
    step->condition = condition;
    words_expect(&reading->words, condition == SCENARIO_ANSWERS ? "answers" : "restarted");
    for (size_t i = 0; condition != SCENARIO_ANSWERS && i < reading->scenario->service_count; i++)
        if (step->service == i || step->service == SCENARIO_ALL_SERVICES)
            check_was_seen(reading, i);
}

static void read_every(struct reading *reading)
{
    struct words *words = &reading->words;

    if (words_accept(words, "worker")) {
        words_expect(words, "connected");
        last_step(reading)->condition = SCENARIO_CONNECTED;
    } else if (words_accept(words, "service")) {
        words_expect(words, "stable");
        check_services_are_known(reading);
        last_step(reading)->condition = SCENARIO_STABLE;
    } else {
        read_task_condition(reading, SCENARIO_ANSWERS);
    }
}

/* Overflowed statistics meet no objective, so refuse now instead of after an hour's run. */
static void check_request_count(struct reading *reading, size_t service)
{
    const struct scenario *scenario = reading->scenario;
    uint64_t rate = 0, requests = 0;

    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct scenario_step *step = &scenario->steps[i];

        if (step->kind == SCENARIO_LOAD && step->service == service)
            rate = step->load.rate;
        else if (step->kind == SCENARIO_PAUSE || step->kind == SCENARIO_CHAOS)
            requests += rate * step->ms / 1000;
    }
    if (requests > LOAD_STATS_REQUESTS_MAX)
        words_refuse(&reading->words,
                     "%s gets more than the %d requests that can be counted; lower the rate",
                     scenario->services[service], LOAD_STATS_REQUESTS_MAX);
}

/* Returns false if the condition is another one. */
static bool read_output(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);
    scope(buffer_fini) struct buffer text = {0};
    struct words *words = &reading->words;

    if (words_accept(words, "prints"))
        step->condition = SCENARIO_PRINTS;
    else if (words_accept(words, "printed"))
        step->condition = SCENARIO_PRINTED;
    else
        return false;
    reading_string(words, &text);
    step->output = mem_string(buffer_text(&text));
    if (text.len == 0 || strlen(step->output) < text.len)
        words_refuse(words, "%s: expected a text that is not empty and has no NUL", words->text);
    if (words->next < words->count && !words_peek(words, "within"))
        words_refuse(words, "%s: put a text of several words in quotes", words->all[words->next]);
    return true;
}

/* Likewise. `kept its writes` is about operations unless the service is a store. */
static bool read_operations(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);
    const struct scenario_use *use = &reading->scenario->uses[step->service];
    struct words *words = &reading->words;

    if (words_accept(words, "completes")) {
        step->condition = SCENARIO_OPS_COMPLETE;
        step->count = words_number(words, OP_HISTORY_OPS_MAX);
        if (!words_accept(words, "operation"))
            words_expect(words, "operations");
    } else if (use->has_load_command && !use->is_store && words_accept(words, "kept")) {
        step->condition = SCENARIO_OPS_KEPT;
        words_expect(words, "its");
        words_expect(words, "writes");
    } else if (words_accept(words, "did")) {
        step->condition = SCENARIO_OPS_ONCE;
        words_expect(words, "nothing");
        words_expect(words, "twice");
    } else if (words_accept(words, "linearizable")) {
        step->condition = SCENARIO_OPS_LINEARIZABLE;
    } else {
        return false;
    }
    if (!use->has_load_command)
        words_refuse(words, "which operations? Add `load %s command COMMAND` first",
                     reading->scenario->services[step->service]);
    return true;
}

static void read_service_condition(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);
    struct words *words = &reading->words;
    size_t service = step->service;
    struct scenario_use *use = &reading->scenario->uses[service];
    const char *name = reading->scenario->services[service];

    if (words_accept(words, "running")) {
        step->condition = SCENARIO_RUNNING;
        step->count = words_number(words, SCENARIO_TASKS_MAX);
        step->zone = words_accept(words, "in") ? reading_zone(reading) : -1;
    } else if (words_accept(words, "stable")) {
        step->condition = SCENARIO_STABLE;
    } else if (words_accept(words, "rolled")) {
        words_expect(words, "back");
        step->condition = SCENARIO_ROLLED_BACK;
        use->rolls_back = true;
    } else if (words_accept(words, "kept")) {
        words_expect(words, "its");
        words_expect(words, "writes");
        step->condition = SCENARIO_WRITES_KEPT;
        if (!use->is_store)
            words_refuse(words, "which writes? Add `store %s` first, or `load %s command COMMAND`",
                         name, name);
    } else {
        step->condition = SCENARIO_OBJECTIVE;
        read_objective(words, &step->objective);
        if (!use->is_loaded)
            words_refuse(words, "which requests? Add `load %s 100/s` first", name);
        check_request_count(reading, service);
    }
}

/* ---- cluster conditions */

/* Returns false if the condition is about a service named `history`. */
static bool read_history(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);
    struct words *words = &reading->words;
    size_t first = words->next;

    if (words_accept(words, "history") && words_accept(words, "linearizable")) {
        step->condition = SCENARIO_LINEARIZABLE;
    } else if (words->next > first && accept_gap(words)) {
        step->condition = SCENARIO_HISTORY_GAP;
        read_bound(words, &step->objective);
    } else {
        words->next = first;
        return false;
    }
    reading->scenario->has_history = true;
    return true;
}

/* A service may be named `some`. */
static bool accept_some(struct words *words)
{
    return words->next + 1 < words->count && strcmp(words->all[words->next + 1], "task") == 0 &&
           words_accept(words, "some");
}

/* Conditions about Cais itself may start with `api`, which is also a common name for a service. */
static void skip_api(struct words *words)
{
    static const char *const subjects[] = {"leader", "new", "history", NULL};

    if (words->next + 1 < words->count && text_in_list(words->all[words->next + 1], subjects))
        words_accept(words, "api");
}

static void read_condition(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);
    struct words *words = &reading->words;

    skip_api(words);
    if (reading->has_command && words_accept(words, "command")) {
        step->condition = SCENARIO_SUCCEEDS;
        reading_tool(reading, READING_TOOL_MS);
    } else if (words_accept(words, "leader")) {
        step->condition = SCENARIO_LEADER;
    } else if (words_accept(words, "new")) {
        words_expect(words, "leader");
        step->condition = SCENARIO_NEW_LEADER;
    } else if (words_accept(words, "every")) {
        read_every(reading);
    } else if (words_accept(words, "no")) {
        read_task_condition(reading, SCENARIO_NONE_RESTARTED);
    } else if (accept_some(words)) {
        read_task_condition(reading, SCENARIO_SOME_RESTARTED);
    } else if (!read_history(reading)) {
        reading_member_of(reading);
        if (read_output(reading))
            return;
        if (step->member >= 0)
            words_refuse(words, "%s: expected prints or printed after a member", words->text);
        if (!read_operations(reading))
            read_service_condition(reading);
    }
}

/* ---- statements */

/* Return whether the condition is about past events, which waiting cannot change. */
static bool is_about_the_past(enum scenario_condition condition)
{
    return condition == SCENARIO_OBJECTIVE || condition == SCENARIO_LINEARIZABLE ||
           condition == SCENARIO_HISTORY_GAP;
}

/* Return whether `expect` waits too, because the condition needs a response or an operation. */
static bool needs_time(enum scenario_condition condition)
{
    return condition == SCENARIO_WRITES_KEPT || condition == SCENARIO_PRINTS ||
           condition == SCENARIO_OPS_COMPLETE || condition == SCENARIO_OPS_KEPT ||
           condition == SCENARIO_OPS_ONCE || condition == SCENARIO_OPS_LINEARIZABLE;
}

static void read_within(struct reading *reading, bool waits)
{
    struct scenario_step *step = last_step(reading);
    struct words *words = &reading->words;

    if (words_accept(words, "within"))
        step->ms = words_time(words, READING_TIME_MAX_MS);
    else if (waits)
        step->ms = READING_DEFAULT_WITHIN_MS;
    if (step->ms > 0 && is_about_the_past(step->condition))
        words_refuse(words,
                     "this condition is about past events: `wait` for a time, then `expect` it");
}

void reading_expect(struct reading *reading)
{
    last_step(reading)->kind = SCENARIO_EXPECT;
    read_condition(reading);
    read_within(reading, needs_time(last_step(reading)->condition));
}

void reading_wait(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);

    if (words_peek(&reading->words, "for"))
        words_refuse(&reading->words, "for: use `wait 5s`, or `wait until` and a condition");
    if (!words_accept(&reading->words, "until")) {
        step->kind = SCENARIO_PAUSE;
        step->ms = words_time(&reading->words, READING_TIME_MAX_MS);
        return;
    }
    step->kind = SCENARIO_WAIT;
    read_condition(reading);
    read_within(reading, true);
}
