#include "server/lab/rehearsal/scenario.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bom.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/typed.h"
#include "server/lab/faults/fault.h"
#include "server/lab/faults/tokenizer.h"
#include "server/lab/network/nodes/faults.h"
#include "server/lab/rehearsal/read/reading.h"
#include "server/model/task/aws_times.h"

enum { DELAY_MAX_MS = 60000 };

/* ---- the lab's options */

static void read_option(struct reading *reading, unsigned *choice)
{
    unsigned value = words_number(&reading->words, 10000);

    if (reading->lab_is_running && value != *choice)
        words_refuse(&reading->words, "%s: the running lab has %u", reading->words.text, *choice);
    *choice = value;
}

/* Fargate workers are added on top of this number. */
static void read_workers(struct reading *reading)
{
    struct layout_options *options = &reading->options;
    unsigned plain = options->workers - options->fargate_workers;

    read_option(reading, &plain);
    options->workers = plain + options->fargate_workers;
}

/* A lab with `mixed` has both runtimes. */
static bool has_runtime(const char *lab, const char *wanted)
{
    return strcmp(lab, wanted) == 0 || (strcmp(lab, "mixed") == 0 && strcmp(wanted, "hollow") != 0);
}

static void read_runtime(struct reading *reading)
{
    const char *name = words_next(&reading->words, "a runtime: process, runc, mixed or hollow");
    char *choice = reading->options.runtime;

    reading->has_runtime = true;
    if (reading->lab_is_running && !has_runtime(choice, name))
        words_refuse(&reading->words, "%s: the running lab has %s", reading->words.text, choice);
    if (strlen(name) >= sizeof reading->options.runtime)
        words_refuse(&reading->words, "%s: no such runtime", name);
    else if (!reading->lab_is_running)
        snprintf(choice, sizeof reading->options.runtime, "%s", name);
}

static void read_like_aws(struct reading *reading)
{
    struct words *words = &reading->words;
    unsigned speed = words->next < words->count ? words_number(words, 10000) : 1;

    if (speed == 0)
        words_refuse(words, "%s: expected a speed from 1 to %d", words->text, AWS_SPEED_MAX);
    else if (reading->lab_is_running && speed != reading->options.aws_speed)
        words_refuse(words, "%s: the running lab was not started with --like-aws=%u", words->text,
                     speed);
    reading->options.aws_speed = speed;
}

static void read_moto(struct reading *reading)
{
    if (reading->lab_is_running && !reading->options.moto)
        words_refuse(&reading->words, "moto: the running lab was not started with --moto");
    reading->options.moto = true;
}

static void read_region(struct reading *reading)
{
    const char *name = words_next(&reading->words, "a region, such as eu-west-1");
    char *choice = reading->options.region;

    if (reading->lab_is_running && strcmp(name, choice) != 0)
        words_refuse(&reading->words, "%s: the running lab has %s", reading->words.text, choice);
    else if (strlen(name) >= sizeof reading->options.region)
        words_refuse(&reading->words, "%s: no such region", name);
    else
        snprintf(choice, sizeof reading->options.region, "%s", name);
}

/* Before the first step, latencies are a lab option, which `heal` does not undo. After it, with a
 * duration, or in a running lab, they are a fault. */
static bool read_latencies(struct reading *reading)
{
    struct layout_options *options = &reading->options;
    struct words *words = &reading->words;
    const char *text;

    if (reading->lab_is_running || reading->scenario->layout || words->count < 2 ||
        strstr(words->text, " for") || !words_accept(words, "latencies"))
        return false;
    text = words->text + strlen("latencies ");
    if (strlen(text) >= sizeof options->latencies)
        words_refuse(words, "latencies: too long");
    snprintf(options->latencies, sizeof options->latencies, "%s", text);
    words->next = words->count;
    return true;
}

/* Parse a line about the lab's options. Returns false if it is another statement. */
static bool read_setup(struct reading *reading)
{
    struct layout_options *options = &reading->options;
    char *problem;

    if (words_accept(&reading->words, "managers"))
        read_option(reading, &options->managers);
    else if (words_accept(&reading->words, "zones"))
        read_option(reading, &options->zones);
    else if (words_accept(&reading->words, "workers"))
        read_workers(reading);
    else if (words_accept(&reading->words, "runtime"))
        read_runtime(reading);
    else if (words_accept(&reading->words, "like-aws"))
        read_like_aws(reading);
    else if (words_accept(&reading->words, "region"))
        read_region(reading);
    else if (words_accept(&reading->words, "moto"))
        read_moto(reading);
    else if (!read_latencies(reading))
        return false;
    problem = layout_problem(options);
    if (reading->scenario->layout)
        words_refuse(&reading->words, "%s: must come before all other statements",
                     reading->words.text);
    else if (problem)
        words_refuse(&reading->words, "%s", problem + strspn(problem, "-"));
    free(problem);
    return true;
}

/* ---- orders */

static void add_argument(struct reading *reading, const char *text)
{
    struct scenario_step *step = last_step(reading);

    must(step->arg_count < SCENARIO_ARGS_MAX);
    if (strlen(text) >= SCENARIO_ARG_SIZE)
        words_refuse(&reading->words, "%s: no such node or zone", text);
    snprintf(step->args[step->arg_count++], SCENARIO_ARG_SIZE, "%s", text);
}

static void refuse_old(struct reading *reading)
{
    words_refuse(&reading->words, "old: refers to the node last chosen by `leader` or `random`, "
                                  "but none has been chosen yet");
}

static void read_random(struct reading *reading)
{
    if (words_accept(&reading->words, "worker"))
        add_argument(reading, "random worker");
    else if (words_accept(&reading->words, "manager"))
        add_argument(reading, "random manager");
    else if (words_accept(&reading->words, "zone"))
        add_argument(reading, "random zone");
    else
        words_refuse(&reading->words, "random: must be followed by worker, manager or zone");
}

static void read_zone_of(struct reading *reading)
{
    struct words *words = &reading->words;
    scope(buffer_fini) struct buffer text = {0};
    size_t first = words->next;

    target_read_zone_of(words, &(struct target){0});
    buffer_append_text(&text, "zone of");
    for (size_t i = first; i < words->next; i++)
        buffer_append_format(&text, " %s", words->all[i]);
    add_argument(reading, buffer_text(&text));
    reading->has_chosen = true;
}

/* Parse a node that is chosen at run time. Returns false if the next word is something else. */
static bool read_chosen(struct reading *reading)
{
    if (words_accept(&reading->words, "leader")) {
        add_argument(reading, "leader");
    } else if (words_accept(&reading->words, "zone")) {
        words_expect(&reading->words, "of");
        read_zone_of(reading);
    } else if (words_accept(&reading->words, "random")) {
        read_random(reading);
    } else if (words_accept(&reading->words, "old")) {
        if (!reading->has_chosen)
            refuse_old(reading);
        add_argument(reading, "old");
    } else {
        return false;
    }
    reading->has_chosen = true;
    return true;
}

static void read_node(struct reading *reading, bool may_be_all)
{
    const struct layout *layout = reading->scenario->layout;
    bool *members;
    const char *name;

    if (read_chosen(reading))
        return;
    name = words_next(&reading->words, "a node, leader, old, random worker or zone:ZONE");
    members = mem_new_array(bool, layout->node_count);
    if (*name && ((!may_be_all && strcmp(name, "*") == 0) || layout_select(layout, name, members)))
        words_refuse(&reading->words, "%s: no such node or zone", name);
    free(members);
    add_argument(reading, name);
}

/* Parse the endpoints A and B, or A alone, which means A and all others. */
static void read_endpoints(struct reading *reading)
{
    const struct scenario_step *step = last_step(reading);
    const struct layout *layout = reading->scenario->layout;
    bool *pairs;

    read_node(reading, true);
    if (reading->words.next < reading->words.count && !words_peek(&reading->words, "one-way") &&
        !isdigit((unsigned char)*reading->words.all[reading->words.next]))
        read_node(reading, true);
    else
        add_argument(reading, "*");
    pairs = mem_new_array(bool, layout->node_count * layout->node_count);
    if (!reading->words.problem &&
        faults_pairs(layout, (struct faults_between){step->args[0], step->args[1], false}, pairs) ==
            FAULTS_NO_LINK)
        words_refuse(&reading->words, "there is no link between %s and %s", step->args[0],
                     step->args[1]);
    free(pairs);
    last_step(reading)->one_way = words_accept(&reading->words, "one-way");
}

static bool is_manager(const struct layout *layout, const char *name)
{
    size_t node;

    return strcmp(name, "leader") == 0 || strcmp(name, "random manager") == 0 ||
           (layout_find(layout, name, &node) == 0 && layout->nodes[node].manager);
}

static void read_links(struct reading *reading)
{
    const struct layout *layout = reading->scenario->layout;
    struct scenario_step *step = last_step(reading);

    read_endpoints(reading);
    step->spares_tasks = !is_manager(layout, step->args[0]) && !is_manager(layout, step->args[1]);
}

static void read_target(struct reading *reading)
{
    if (!words_accept(&reading->words, "every"))
        read_node(reading, false);
    else if (words_accept(&reading->words, "worker"))
        add_argument(reading, "every worker");
    else if (words_accept(&reading->words, "manager"))
        add_argument(reading, "every manager");
    else
        words_refuse(&reading->words, "every: must be followed by worker or manager");
}

static void read_power(struct reading *reading)
{
    last_step(reading)->command = "kill";
    last_step(reading)->kills_tasks = true;
    read_target(reading);
}

static void read_heal(struct reading *reading)
{
    struct words *words = &reading->words;

    if (words->next == words->count)
        return;
    if (!fault_kind_named(words->all[words->next])) {
        read_endpoints(reading);
        return;
    }
    last_step(reading)->kind = SCENARIO_HEAL;
    words->next = words->count;
}

/* Refuse a fault directly between a user's program and a service that it calls: the calls go
 * through a load balancer and would not be affected. */
static void check_direct(struct reading *reading, const char *caller, const char *callee)
{
    const struct scenario *scenario = reading->scenario;

    for (size_t i = 0; i < scenario->service_count; i++)
        for (size_t k = 0; k < scenario->service_count; k++)
            if (scenario->uses[i].callees & 1U << k && strcmp(scenario->services[i], caller) == 0 &&
                strcmp(scenario->services[k], callee) == 0)
                words_refuse(
                    &reading->words,
                    "%s calls %s through a load balancer: use `balancer %s` or `%s balancer`",
                    caller, callee, callee, caller);
}

static void read_fault(struct reading *reading)
{
    scope(fault_free) struct fault *fault = fault_read(&reading->words, reading->scenario->layout);

    last_step(reading)->kind = SCENARIO_FAULT;
    last_step(reading)->spares_tasks = fault && fault->spares_tasks;
    last_step(reading)->aims_at_tasks =
        fault && (fault->is_only_for_tasks ||
                  (fault->target_count > 0 && target_is_of_tasks(&fault->targets[0])));
    if (fault && fault->needs_relay && !reading->lab_is_running)
        reading->scenario->layout->options.relay = true;
    if (fault && fault->kind->preloads && !reading->lab_is_running)
        reading->scenario->layout->options.preload_tasks = true;
    if (fault && fault->target_count == 2) {
        check_direct(reading, fault->targets[0].service, fault->targets[1].service);
        check_direct(reading, fault->targets[1].service, fault->targets[0].service);
    }
    for (size_t i = 0; fault && i < fault->target_count; i++) {
        if (fault->targets[i].choice == TARGET_LEADER ||
            fault->targets[i].choice == TARGET_RANDOM_MANAGER ||
            is_manager(reading->scenario->layout, fault->targets[i].place)) {
            last_step(reading)->spares_tasks = false;
            last_step(reading)->aims_at_manager = true;
        }
        if (fault->targets[i].choice == TARGET_OLD && !reading->has_chosen)
            refuse_old(reading);
        reading->has_chosen |= fault->targets[i].choice != TARGET_NAMED;
    }
}

static void read_delay(struct reading *reading)
{
    char text[SCENARIO_ARG_SIZE];

    read_links(reading);
    snprintf(text, sizeof text, "%u", words_time(&reading->words, DELAY_MAX_MS));
    add_argument(reading, text);
}

/* Parse a zone name, `of` and a node or service, or a zone that is chosen at run time. */
static void read_zone(struct reading *reading)
{
    struct words *words = &reading->words;
    const char *after_of =
        words_accept(words, "of") && words->next < words->count ? words->all[words->next] : NULL;
    unsigned zone;
    bool is_service = after_of && !target_is_at_place(words) &&
                      layout_find_zone(reading->scenario->layout, after_of, &zone) != 0;

    last_step(reading)->of_zone = true;
    if (is_service || words_peek(words, "leader")) {
        read_zone_of(reading);
    } else if (words_peek(words, "zone") ||
               (words->next < words->count && target_is_place(words->all[words->next]))) {
        read_node(reading, false);
    } else {
        reading_zone(reading);
        add_argument(reading, words->all[words->next - 1]);
    }
}

/* ---- statements */

static const struct {
    const char *word;
    void (*read)(struct reading *reading);
} statements[] = {
    {"service", reading_service},
    {"scale", reading_scale},
    {"store", reading_store},
    {"deploy", reading_deploy},
    {"load", reading_load},
    {"chaos", reading_chaos},
    {"watch", reading_watch},
    {"exec", reading_exec},
    {"compose", reading_compose},
    {"terraform", reading_terraform},
    /* Alias used by the simulator's scenarios. */
    {"wait", reading_wait},
    {"run", reading_wait},
    {"expect", reading_expect},
    {"kill", read_target},
    {"stop", read_target},
    {"cont", read_target},
    {"start", read_target},
    {"fail-power", read_power},
    {"cut", read_links},
    {"heal", read_heal},
    {"delay", read_delay},
    {"reset", read_links},
    {"fail-zone", read_zone},
    {"restore-zone", read_zone},
};

static void add_step(struct reading *reading, const char *keyword)
{
    struct scenario *scenario = reading->scenario;

    scenario->steps =
        mem_resize(scenario->steps, scenario->step_count + 1, sizeof *scenario->steps);
    scenario->steps[scenario->step_count++] = (struct scenario_step){
        .kind = SCENARIO_ORDER,
        .line = reading->words.line,
        .text = mem_string(reading->words.text),
        .command = keyword,
        .service = SCENARIO_ALL_SERVICES,
        .service_count = scenario->service_count,
        .zone = -1,
        .member = -1,
    };
}

/* Excludes statements with `every`, which the fault parser would read as a service name. */
static bool is_fault(const struct words *words)
{
    return fault_kind_of(words) && !(words->count == 3 && strcmp(words->all[1], "every") == 0);
}

/* A stack for AWS needs what `cais lab up` has by default. */
static void prepare_for_terraform(struct reading *reading)
{
    layout_add_fargate(&reading->options);
    layout_add_spares(&reading->options);
    if (!reading->has_runtime)
        snprintf(reading->options.runtime, sizeof reading->options.runtime, "mixed");
}

static void read_step(struct reading *reading)
{
    struct scenario *scenario = reading->scenario;
    const char *keyword;

    if (!scenario->layout && !reading->lab_is_running && words_peek(&reading->words, "terraform"))
        prepare_for_terraform(reading);
    if (!scenario->layout)
        scenario->layout = layout_new(&reading->options);
    if (scenario->step_count == SCENARIO_STEPS_MAX) {
        words_refuse(&reading->words, "a scenario must have at most %d statements",
                     SCENARIO_STEPS_MAX);
        return;
    }
    if (is_fault(&reading->words)) {
        add_step(reading, "inject");
        read_fault(reading);
        return;
    }
    keyword = words_next(&reading->words, "a statement");
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        if (strcmp(statements[i].word, keyword) != 0)
            continue;
        add_step(reading, statements[i].word);
        statements[i].read(reading);
        return;
    }
    words_refuse(&reading->words, "%s: unknown statement", keyword);
}

/* Refuse invisible characters, because an error message that quoted one would show a word that
 * looks correct. */
static void check_visible(struct words *words, const char *text)
{
    if (strstr(text, "\u00a0") || strstr(text, "\u202f"))
        words_refuse(words, "the line contains a no-break space; use a plain space");
    if (typed_check_visible(text))
        words_refuse(words, "%s", typed_check_visible(text));
}

static void check_quotes(struct words *words)
{
    for (size_t i = 0; i < words->count; i++)
        if (typed_starts_with_curly_quote(words->all[i]))
            words_refuse(words, "%s", typed_check_quotes(words->all[i]));
}

/* Returns the statement's length. */
static size_t read_statement(struct reading *reading, const char *from)
{
    size_t command_len = 0;
    const char *command_at = reading_find_command(from, &command_len);
    size_t len = command_at ? (size_t)(command_at - from) : reading_statement_length(from);
    scope(text_free) char *text = mem_format("%.*s", (int)len, from);
    scope(text_free) char *command = mem_format("%.*s", (int)command_len, from + len);
    char *within = reading_cut_within(text, command);

    check_visible(&reading->words, text);
    reading_split(&reading->words, text);
    check_quotes(&reading->words);
    reading->has_command = command_at != NULL;
    if (command_at)
        words_add(&reading->words, command);
    if (within) {
        words_add(&reading->words, "within");
        words_add(&reading->words, within);
    }
    if (reading->words.count > 0 && !reading->words.problem && !read_setup(reading))
        read_step(reading);
    if (reading->words.next < reading->words.count)
        words_refuse(&reading->words, "%s: unexpected here",
                     reading->words.all[reading->words.next]);
    return len + command_len;
}

static void read_all(struct reading *reading, const char *text)
{
    const char *at = text + bom_length(text);

    reading->words.line = 1;
    while (*at && !reading->words.problem) {
        size_t step_count = reading->scenario->step_count;

        at += read_statement(reading, at);
        at += strspn(at, " \t\r");
        if (*at == '#')
            at += strcspn(at, "\n");
        reading->words.line += *at == '\n';
        at += *at == '\n' || *at == ';';
        if (reading->scenario->step_count > step_count)
            last_step(reading)->end = (size_t)(at - text);
    }
    if (!reading->words.problem && reading->scenario->step_count == 0)
        words_refuse(&reading->words, "the scenario has no steps");
}

/* Convert lone carriage returns to line feeds; otherwise a comment would hide the rest of the file.
 * The caller frees the result. */
static char *with_line_feeds(const char *text)
{
    char *copy = mem_string(text);

    for (char *at = strchr(copy, '\r'); at; at = strchr(at + 1, '\r'))
        if (at[1] != '\n' && (at[1] != '\r' || at[2] != '\n'))
            *at = '\n';
    return copy;
}

char *scenario_read(const char *text, const struct layout_options *options, bool lab_is_running,
                    struct scenario **out)
{
    struct reading reading = {.scenario = mem_new(struct scenario),
                              .options = *options,
                              .lab_is_running = lab_is_running};
    scope(text_free) char *lines = with_line_feeds(text);

    read_all(&reading, lines);
    words_fini(&reading.words);
    if (reading.words.problem)
        scenario_free(reading.scenario);
    else
        *out = reading.scenario;
    return reading.words.problem;
}

static char *missing_service_error(const struct scenario *scenario, unsigned line, size_t service)
{
    const char *name = scenario->services[service];
    scope(buffer_fini) struct buffer created = {0};

    if (scenario->uses[service].is_created)
        return mem_format("line %u: `service %s` must come first", line, name);
    for (size_t i = 0; i < scenario->service_count; i++)
        if (scenario->uses[i].is_created)
            buffer_append_format(&created, "%s%s", created.len > 0 ? ", " : "",
                                 scenario->services[i]);
    return mem_format("line %u: %s: no such service; the scenario creates %s; use --dir for the "
                      "services of a running lab",
                      line, name, created.len > 0 ? buffer_text(&created) : "none");
}

/* A sample may call a service that is created later. */
char *scenario_check_services(const struct scenario *scenario)
{
    bool exists[SCENARIO_SERVICES_MAX] = {0};

    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct scenario_step *step = &scenario->steps[i];

        if (step->kind == SCENARIO_COMPOSE) /* Its services are known only when it runs. */
            break;
        if (step->service == SCENARIO_ALL_SERVICES)
            continue;
        exists[step->service] |= step->kind == SCENARIO_SERVICE;
        if (!exists[step->service])
            return missing_service_error(scenario, step->line, step->service);
        if (step->program.calls > 0 && !scenario->uses[step->program.callee].is_created)
            return missing_service_error(scenario, step->line, step->program.callee);
    }
    return NULL;
}

void scenario_free(struct scenario *scenario)
{
    if (!scenario)
        return;
    for (size_t i = 0; i < scenario->step_count; i++) {
        free(scenario->steps[i].text);
        free(scenario->steps[i].tool.command);
        free(scenario->steps[i].output);
        load_request_free(scenario->steps[i].load.request);
        free(scenario->steps[i].program.text);
        json_decref(scenario->steps[i].program.definition);
    }
    free(scenario->steps);
    free(scenario->dir);
    layout_free(scenario->layout);
    free(scenario);
}
