#include "server/lab/explore/trial.h"

#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/faults/lab_inventory.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/definition.h"
#include "server/lab/rehearsal/rehearse.h"
#include "server/lab/rehearsal/service.h"
#include "server/lab/rehearsal/temporary_lab.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"

#define RECOVERY_TIME "1min"
#define DB_PREFIX     "rds-"
#define IN_LINE       " in line "

enum { API_TIMEOUT_MS = 5000 };

/* ---- the scenario */

static bool starts_load(const struct scenario_step *step)
{
    return step->kind == SCENARIO_LOAD_COMMAND || step->load.rate > 0;
}

static bool is_setup(const struct scenario_step *step)
{
    if (step->kind == SCENARIO_SERVICE)
        return strcmp(step->command, "scale") != 0;
    return starts_load(step) || step->kind == SCENARIO_COMPOSE || step->kind == SCENARIO_WATCH ||
           step->kind == SCENARIO_EXEC || step->kind == SCENARIO_WAIT;
}

size_t trial_default_point(const struct scenario *scenario)
{
    size_t point = 0;

    while (point < scenario->step_count && !starts_load(&scenario->steps[point]))
        point++;
    point = point < scenario->step_count ? point + 1 : 1;
    while (point < scenario->step_count && is_setup(&scenario->steps[point]))
        point++;
    return point;
}

static void insert(struct trial_subject *subject, const struct sequence *sequence,
                   struct buffer *out, size_t out_offsets[SEQUENCE_MAX])
{
    const char *text = subject->entry->text;
    size_t cut = subject->entry->scenario->steps[subject->point - 1].end;

    buffer_append_format(out, "%.*s%s\n# Inserted by cais lab explore:\n", (int)cut, text,
                         text[cut - 1] == '\n' ? "" : "\n");
    sequence_write(sequence, buffer_text(&subject->recovery), out, out_offsets);
    buffer_append_format(out, "\n%s", text + cut + strspn(text + cut, " \t\r\n"));
}

void trial_write(struct trial_subject *subject, const struct sequence *sequence, struct buffer *out)
{
    size_t offsets[SEQUENCE_MAX];

    insert(subject, sequence, out, offsets);
}

/* ---- the services */

/* Return an object with the number of members of each service that has a task. The caller frees
 * it. */
static json_t *list_services(const struct layout *layout, const char *dir)
{
    json_t *services = json_object();
    struct lab_inventory inventory;

    lab_inventory_init(&inventory, layout, dir);
    lab_inventory_refresh(&inventory);
    for (size_t i = 0; i < inventory.count; i++) {
        const struct lab_task *task = &inventory.tasks[i];
        json_int_t members = MAX(reply_number(services, task->service), lab_task_member(task) + 1);

        if (*task->service)
            json_object_set_new(services, task->service, json_integer(members));
    }
    lab_inventory_fini(&inventory);
    return services;
}

/* Tasks are listed in random order, but a seed has to draw the same faults. */
static const char *first_name(json_t *services)
{
    const char *name, *first = NULL;
    const json_t *members;

    json_object_foreach(services, name, members)
    {
        if (!first || strcmp(name, first) < 0)
            first = name;
    }
    return first;
}

/* Unless `is_named`, statements cannot name the service: a scenario has only SCENARIO_SERVICES_MAX
 * outside of faults. Only RDS deploys the services of DB instances. */
static void add_service(struct trial_subject *subject, const json_t *services, const char *name,
                        bool is_named)
{
    catalog_add_service(subject->catalog, name,
                        (unsigned)reply_number(services, service_bare_name(name)),
                        is_named && !text_starts_with(name, DB_PREFIX));
    if (is_named)
        buffer_append_format(&subject->recovery, "wait until %s stable within " RECOVERY_TIME "\n",
                             name);
}

static bool is_unambiguous(const struct layout_options *lab, const char *name)
{
    scope(text_free) char *endpoint = mem_format("http://%s:%u", lab->api_host, lab->api_port);
    struct service_refusal refusal;
    json_auto_t *service =
        service_lookup(&(struct service_api){endpoint, API_TIMEOUT_MS, true}, name, &refusal);

    free(refusal.text);
    return service || refusal.is_transient;
}

/* Skips those that are created after the faults. */
static void add_services(struct trial_subject *subject, const struct layout *layout,
                         const char *dir)
{
    const struct scenario *scenario = subject->entry->scenario;
    json_t *services = list_services(layout, dir);
    size_t count = 0;

    for (; count < scenario->service_count; count++) {
        if (count < scenario->steps[subject->point].service_count ||
            !scenario->uses[count].is_created)
            add_service(subject, services, scenario->services[count], true);
        json_object_del(services, service_bare_name(scenario->services[count]));
    }
    for (const char *name; (name = first_name(services)); json_object_del(services, name))
        add_service(subject, services, name,
                    is_unambiguous(&layout->options, name) && count++ < SCENARIO_SERVICES_MAX);
    subject->has_services = true;
    json_decref(services);
}

/* ---- the result */

static bool has_missed(const json_t *result, const json_t *statement)
{
    const json_t *fault;
    size_t i;

    json_array_foreach(json_object_get(result, "faults"), i, fault)
    {
        if (reply_number(fault, "line") == reply_number(statement, "line"))
            return json_is_true(json_object_get(fault, "hasMissed"));
    }
    return false;
}

/* Takes ownership of `doubt`. */
static void add_doubt(json_t *doubts, json_t *doubt)
{
    bool is_new = true;

    for (size_t i = 0; i < json_array_size(doubts); i++)
        is_new &= !json_equal(json_array_get(doubts, i), doubt);
    if (is_new)
        json_array_append(doubts, doubt);
    json_decref(doubt);
}

/* A fault is named by its kind, because the user does not see this scenario's lines. */
static void collect_doubts(const json_t *result, json_t *doubts)
{
    json_t *each;
    size_t i;

    json_array_foreach(json_object_get(result, "faults"), i, each)
    {
        const char *text = reply_text(each, "text"), *doubt = reply_text(each, "doubt");

        if (doubt && !json_is_true(json_object_get(each, "hasMissed")))
            add_doubt(doubts, json_sprintf("%.*s %s", (int)strcspn(text, " "), text, doubt));
    }
    json_array_foreach(json_object_get(result, "doubts"), i, each)
    {
        const char *doubt = json_string_value(each), *line = strstr(doubt, IN_LINE);

        if (!line)
            add_doubt(doubts, json_incref(each));
        else if (!text_starts_with(doubt, "the fault" IN_LINE))
            add_doubt(doubts, json_sprintf("%.*s%s", (int)(line - doubt), doubt,
                                           strchrnul(line + strlen(IN_LINE), ' ')));
    }
}

/* The steps that a sequence has added to the scenario. */
struct insertion {
    size_t fault_steps[SEQUENCE_MAX]; /* The first of each fault. */
    size_t count;
    size_t end_step;
};

/* Return the first failure that is not the refusal of a drawn fault, or NULL. */
static const struct timeline_line *find_failure(const struct scenario_run *run,
                                                const struct insertion *insertion)
{
    const struct scenario_step *steps = run->scenario->steps;

    for (size_t i = 0; i < run->timeline->line_count; i++) {
        const struct timeline_line *line = &run->timeline->lines[i];
        bool counts = line->mark == TIMELINE_FAILED;

        for (size_t k = 0; k < insertion->count; k++)
            counts &= line->step < insertion->fault_steps[k] || line->step >= insertion->end_step ||
                      strcmp(steps[line->step].text, steps[insertion->fault_steps[k]].text) != 0;
        if (counts)
            return line;
    }
    return NULL;
}

static bool is_before_step(const struct timeline *timeline, const struct timeline_line *line,
                           size_t step)
{
    for (const struct timeline_line *at = timeline->lines; at < line; at++)
        if (at->step == step)
            return false;
    return true;
}

static struct trial judge(const struct scenario_run *run, const struct insertion *insertion,
                          json_t *doubts)
{
    const struct timeline_line *failure = find_failure(run, insertion);
    const size_t *fault_steps = insertion->fault_steps, count = insertion->count;
    json_t *result = result_of(run);
    struct trial trial = {.outcome = TRIAL_PASSED};
    bool any_missed = false;

    for (size_t i = 0; i < count; i++) {
        const json_t *fault = json_array_get(json_object_get(result, "statements"), fault_steps[i]);

        trial.refusals[i] = mem_string(report_failure(fault));
        trial.has_missed[i] = has_missed(result, fault);
        any_missed |= trial.has_missed[i];
    }
    if (report_is(result, "verdict", "busy") ||
        (report_is(result, "verdict", "inconclusive") && !any_missed)) {
        trial.outcome = TRIAL_VOID;
        trial.reason = mem_string(reply_text(result, "summary"));
    } else if (failure) {
        bool is_early = count > 0 && is_before_step(run->timeline, failure, fault_steps[0]);

        trial.outcome = is_early ? TRIAL_VOID : TRIAL_FAILED;
        trial.reason = mem_format("%s%s: %s", is_early ? "it failed before the faults, at " : "",
                                  run->scenario->steps[failure->step].text, failure->text);
    } else {
        collect_doubts(result, doubts);
    }
    json_decref(result);
    return trial;
}

/* ---- running */

static struct trial run_in(struct trial_subject *subject, const char *dir,
                           const struct scenario *scenario, const struct insertion *insertion)
{
    const struct rehearsal_options options = {
        .dir = dir,
        .seed = subject->seed,
        .stops_early = true,
        .has_applied = subject->has_services && (subject->own_dir || subject->kept_dir)};
    struct timeline timeline = {.is_quiet = true};
    struct watched watched = {0};
    const struct scenario_run run = {.file = "",
                                     .command = "",
                                     .scenario = scenario,
                                     .timeline = &timeline,
                                     .watched = &watched};
    struct trial trial = {.outcome = TRIAL_INTERRUPTED};

    if (dir && rehearse(scenario, options, &timeline, &watched) && !ready_is_interrupted())
        trial = judge(&run, insertion, subject->doubts);
    else if (!ready_is_interrupted())
        trial =
            (struct trial){.outcome = TRIAL_VOID, .reason = mem_string("its lab did not start")};
    if (trial.outcome == TRIAL_PASSED && !subject->has_services)
        add_services(subject, scenario->layout, dir);
    watched_fini(&watched);
    timeline_fini(&timeline);
    return trial;
}

static struct trial run_in_temporary_lab(struct trial_subject *subject, struct scenario *scenario,
                                         const struct insertion *insertion)
{
    struct layout_options *options = &scenario->layout->options;
    bool may_keep = scenario_is_terraform(&scenario->steps[0]);
    char *dir = subject->kept_dir;
    struct trial trial;

    if (may_keep)
        temporary_lab_allow_all_faults(options);
    if (dir)
        *options = subject->options;
    else
        dir = temporary_lab_start(subject->program, options, true);
    trial = run_in(subject, dir, scenario, insertion);
    subject->options = *options;
    subject->kept_dir = may_keep && trial.outcome == TRIAL_PASSED ? steal(dir) : NULL;
    temporary_lab_remove(dir);
    return trial;
}

struct trial trial_run(struct trial_subject *subject, const struct sequence *sequence)
{
    struct layout_options options = subject->options;
    scope(scenario_free) struct scenario *scenario = NULL;
    scope(buffer_fini) struct buffer text = {0};
    struct insertion insertion = {.count = sequence->count};
    struct trial trial;
    char *problem;

    insert(subject, sequence, &text, insertion.fault_steps);
    for (size_t i = 0; i < sequence->count; i++)
        insertion.fault_steps[i] += subject->point;
    if (!subject->own_dir)
        layout_options_default(&options);
    problem = scenario_read(buffer_text(&text), &options, subject->own_dir != NULL, &scenario);
    if (!problem)
        problem = definition_read_all(scenario, subject->entry->file);
    if (problem)
        return (struct trial){.outcome = TRIAL_VOID, .reason = problem};
    insertion.end_step =
        subject->point + scenario->step_count - subject->entry->scenario->step_count;
    if (!subject->own_dir)
        return run_in_temporary_lab(subject, scenario, &insertion);
    trial = run_in(subject, subject->own_dir, scenario, &insertion);
    temporary_lab_heal(subject->own_dir);
    return trial;
}

void trial_subject_fini(struct trial_subject *subject)
{
    temporary_lab_remove(subject->kept_dir);
    buffer_fini(&subject->recovery);
}

void trial_fini(struct trial *trial)
{
    free(trial->reason);
    for (size_t i = 0; i < SEQUENCE_MAX; i++)
        free(trial->refusals[i]);
}
