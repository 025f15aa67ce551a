/*
 * Parses the statements that create and change services and put load on them.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/lab/load/sample.h"
#include "server/lab/rehearsal/read/reading.h"

enum {
    DEFAULT_COUNT = 3,
    TIMEOUT_MS = 1000,
    TIMEOUT_MAX_MS = 60 * 1000,
    WRITES_PER_SECOND = 20,
    WATCH_COMMAND_MS = 5000
};

/* NAME or CLUSTER/NAME. */
static bool is_name(const char *text)
{
    size_t len = strlen(text), slash = strcspn(text, "/");

    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)text[i]) && text[i] != '-' && text[i] != '_' &&
            !(i == slash && i > 0 && i + 1 < len))
            return false;
    return len > 0 && len < SCENARIO_SERVICE_SIZE;
}

size_t reading_service_name(struct reading *reading)
{
    struct scenario *scenario = reading->scenario;
    const char *name = words_next(&reading->words, "a service's name");

    for (size_t i = 0; i < scenario->service_count; i++)
        if (strcmp(scenario->services[i], name) == 0)
            return i;
    if (*name && !is_name(name))
        words_refuse(&reading->words,
                     "%s: a service name must have at most %d letters, digits, - and _", name,
                     SCENARIO_SERVICE_SIZE - 1);
    else if (scenario->service_count == SCENARIO_SERVICES_MAX)
        words_refuse(&reading->words, "%s: a scenario must have at most %d services", name,
                     SCENARIO_SERVICES_MAX);
    else
        snprintf(scenario->services[scenario->service_count++], SCENARIO_SERVICE_SIZE, "%s", name);
    return scenario->service_count ? scenario->service_count - 1 : 0;
}

int reading_zone(struct reading *reading)
{
    const char *name = words_next(&reading->words, "a zone");
    unsigned zone = 0;

    if (layout_find_zone(reading->scenario->layout, name, &zone) != 0)
        words_refuse(&reading->words, "%s: no such zone", name);
    return (int)zone;
}

static bool has_more(const struct words *words)
{
    return words->next < words->count && !words->problem;
}

/* The path is inserted unescaped into HTTP requests and into a shell command. */
static void read_path(struct words *words, char out[LOAD_PATH_SIZE])
{
    const char *path = words_next(words, "a path, such as /health");
    bool is_plain = *path == '/' && strlen(path) < LOAD_PATH_SIZE;

    for (const char *at = path; *at; at++)
        is_plain = is_plain && *at > ' ' && *at < 0x7f && *at != '\'';
    if (!is_plain)
        words_refuse(words,
                     "%s: expected a path that starts with / and has at most %d characters; write "
                     "%%XX for ' and non-ASCII characters",
                     path, LOAD_PATH_SIZE - 1);
    snprintf(out, LOAD_PATH_SIZE, "%s", path);
}

static void require_process_runtime(struct reading *reading, const char *what)
{
    const char *runtime = reading->options.runtime;

    if (strcmp(runtime, "runc") == 0 || strcmp(runtime, "hollow") == 0)
        words_refuse(&reading->words, "%s: needs the runtime process or mixed, not %s", what,
                     runtime);
}

/* ---- what a service runs */

static void read_file_name(struct words *words, struct scenario_program *out)
{
    const char *name = words_next(words, "a task definition file");

    if (*name == '"' || *name == '\'')
        words_refuse(words, "from: expected a file name without quotes or spaces");
    out->source = SCENARIO_FILE;
    out->text = mem_string(name);
}

/* Returns false if the next word is neither `from` nor `lab_is_running`. */
static bool read_source(struct reading *reading, struct scenario_program *out)
{
    if (out->text)
        return false;
    if (words_accept(&reading->words, "from")) {
        read_file_name(&reading->words, out);
    } else if (words_accept(&reading->words, "runs")) {
        require_process_runtime(reading, "runs");
        reading_command(&reading->words, out);
    }
    return out->text != NULL;
}

static void read_calls(struct reading *reading, struct scenario_program *out)
{
    struct words *words = &reading->words;

    out->callee = reading_service_name(reading);
    out->calls = has_more(words) && isdigit((unsigned char)*words->all[words->next])
                     ? words_number(words, SAMPLE_CALLS_MAX)
                     : 1;
    if (out->callee == last_step(reading)->service)
        words_refuse(words, "calls: a service that calls itself would never answer");
    if (out->calls == 0)
        words_refuse(words, "calls: expected a number above 0");
    reading->scenario->uses[out->callee].is_called = true;
    out->callees |= 1U << out->callee;
}

static void read_worker(struct reading *reading, struct scenario_program *out)
{
    const struct layout *layout = reading->scenario->layout;
    const char *name = words_next(&reading->words, "a worker");
    size_t node;

    if (layout_find(layout, name, &node) != 0 || layout->nodes[node].manager)
        words_refuse(&reading->words, "%s: no such worker", name);
    snprintf(out->worker, sizeof out->worker, "%s", name);
}

/* Parse an option common to services and stores. Returns false if the next word is not one. */
static bool read_option(struct reading *reading, struct scenario_step *step)
{
    struct scenario_program *program = &step->program;
    struct words *words = &reading->words;

    if (words_accept(words, "in")) {
        step->zone = reading_zone(reading);
    } else if (words_accept(words, "on")) {
        read_worker(reading, program);
    } else if (words_accept(words, "stays")) {
        program->stays = true;
    } else if (words_accept(words, "warm-up")) {
        require_process_runtime(reading, "warm-up");
        program->warm_up_ms = words_time(words, READING_TIME_MAX_MS);
    } else if (words_accept(words, "health-check")) {
        program->has_health_check = true;
        if (has_more(words) && *words->all[words->next] == '/')
            read_path(words, program->health_path);
    } else {
        return false;
    }
    return true;
}

static void check_program(struct reading *reading, struct scenario_program *program)
{
    struct words *words = &reading->words;
    bool has_sample_options = program->calls > 0 || program->warm_up_ms > 0;

    if (program->text && (program->calls > 1 || program->warm_up_ms > 0))
        words_refuse(
            words, "warm-up and a number of calls apply only to samples, not to `from` or `runs`");
    if (program->calls > 0 && !program->text)
        require_process_runtime(reading, "calls");
    if (program->calls > 0 && strcmp(reading->options.runtime, "hollow") == 0)
        words_refuse(words, "calls: hollow tasks cannot make calls; choose another runtime");
    if (program->has_health_check && program->source == SCENARIO_FILE)
        words_refuse(words, "health-check: add a healthCheck to the definition in %s instead",
                     program->text);
    if (!program->text && (has_sample_options || program->has_health_check))
        program->source = SCENARIO_SAMPLE;
}

static void read_watch(struct reading *reading, struct scenario_step *step)
{
    struct scenario_watch *watch = &reading->scenario->uses[step->service].watch;
    struct words *words = &reading->words;

    if (watch->kind != WATCH_DEFAULT)
        words_refuse(
            words, "watch: applies to the whole scenario, so it must appear only once per service");
    if (words_accept(words, "tcp")) {
        watch->kind = WATCH_TCP;
    } else if (words_accept(words, "off")) {
        watch->kind = WATCH_OFF;
    } else if (step->kind == SCENARIO_WATCH && words_accept(words, "command")) {
        reading_tool(reading, WATCH_COMMAND_MS);
        watch->kind = WATCH_COMMAND;
        watch->command = step->tool.command;
        watch->timeout_ms = step->tool.timeout_ms;
    } else if (has_more(words) && *words->all[words->next] == '/') {
        watch->kind = WATCH_PATH;
        read_path(words, watch->path);
    } else {
        words_refuse(
            words,
            "watch: expected a path, tcp or off, or the statement `watch NAME command COMMAND`");
    }
}

/* `known` is the number of services named by earlier statements. */
static void note_uses(struct reading *reading, const struct scenario_step *step, size_t known)
{
    struct scenario *scenario = reading->scenario;
    struct scenario_use *use = &scenario->uses[step->service];

    if (use->watch.kind == WATCH_DEFAULT && step->program.text && *step->program.health_path)
        memcpy(use->watch.path, step->program.health_path, sizeof use->watch.path);
    use->is_addressed |= step->program.is_balanced;
    use->is_user_defined |= step->program.text != NULL;
    if (!step->program.text) {
        use->calls |= step->program.calls > 0;
        return;
    }
    use->callees |= step->program.callees;
    for (size_t i = 0; i < scenario->service_count; i++) {
        if (!(step->program.callees & 1U << i))
            continue;
        scenario->uses[i].is_addressed = true;
        if (i >= known && !reading->lab_is_running)
            words_refuse(&reading->words, "calls: `service %s` must come first",
                         scenario->services[i]);
    }
}

/* `volume` and `members` apply to all later revisions of the service. */
static void note_state(struct reading *reading, const struct scenario_step *step, bool has_volume,
                       bool has_members)
{
    struct scenario_use *use = &reading->scenario->uses[step->service];
    bool adds_volume = has_volume && !use->has_volume;
    bool adds_members = has_members && use->member_count == 0;
    struct words *words = &reading->words;

    for (const struct scenario_step *at = reading->scenario->steps; at < step; at++)
        if (at->kind == SCENARIO_SERVICE && at->service == step->service &&
            (adds_volume || adds_members))
            words_refuse(words, "%s: must be in line %u, which creates the service",
                         adds_volume ? "volume" : "members", at->line);
    if (adds_volume && !step->program.text)
        words_refuse(
            words, "volume: needs `runs` or `from`; `store NAME local` is a sample with a volume");
    if (adds_members && step->count == 0)
        words_refuse(words, "members: expected a count above 0");
    if (adds_members)
        use->member_count = step->count;
    use->has_volume |= has_volume;
    if (use->has_volume && use->member_count == 0 && step->count > 1)
        words_refuse(
            words,
            "volume: %u tasks would write to it; use `count 1`, or `members` to give each its own",
            step->count);
}

/* ---- statements */

static struct scenario_step *begin_step(struct reading *reading, enum scenario_kind kind)
{
    struct scenario_step *step = last_step(reading);

    step->kind = kind;
    step->service = reading_service_name(reading);
    reading->scenario->uses[step->service].is_created |= kind == SCENARIO_SERVICE;
    if (kind == SCENARIO_SERVICE && strcmp(step->command, "scale") != 0 &&
        strchr(reading->scenario->services[step->service], '/'))
        words_refuse(&reading->words,
                     "%s: creates services only in the cluster default; use `scale` or `deploy`",
                     step->command);
    return step;
}

void reading_service(struct reading *reading)
{
    size_t known = reading->scenario->service_count;
    struct scenario_step *step = begin_step(reading, SCENARIO_SERVICE);
    struct words *words = &reading->words;
    bool has_volume = false, has_members = false;

    step->count = DEFAULT_COUNT;
    do {
        if (words_accept(words, "count"))
            step->count = words_number(words, SCENARIO_TASKS_MAX);
        else if (words_accept(words, "volume"))
            has_volume = true;
        else if (words_accept(words, "members"))
            has_members = true;
        else if (words_accept(words, "balanced"))
            step->program.is_balanced = true;
        else if (words_accept(words, "watch"))
            read_watch(reading, step);
        else if (words_accept(words, "calls"))
            read_calls(reading, &step->program);
        else if (!read_source(reading, &step->program) && !read_option(reading, step))
            words_refuse(words,
                         "%s: expected count, from, runs, calls, balanced, health-check, warm-up, "
                         "watch, volume, members, in, on or stays",
                         words_next(words, "count N"));
    } while (has_more(words));
    check_program(reading, &step->program);
    note_uses(reading, step, known);
    note_state(reading, step, has_volume, has_members);
}

void reading_watch(struct reading *reading)
{
    read_watch(reading, begin_step(reading, SCENARIO_WATCH));
}

void reading_scale(struct reading *reading)
{
    struct scenario_step *step = begin_step(reading, SCENARIO_SERVICE);

    step->count = words_number(&reading->words, SCENARIO_TASKS_MAX);
    note_state(reading, step, false, false);
}

void reading_store(struct reading *reading)
{
    struct scenario_step *step = begin_step(reading, SCENARIO_SERVICE);
    struct scenario_use *use = &reading->scenario->uses[step->service];
    struct words *words = &reading->words;

    require_process_runtime(reading, "store");
    if (use->is_loaded)
        words_refuse(words, "%s: must appear only once, and before its `load`", words->text);
    use->is_store = use->is_loaded = true;
    step->count = 1;
    step->program.source = SCENARIO_STORE;
    step->load = (struct load_plan){.rate = WRITES_PER_SECOND, .timeout_ms = TIMEOUT_MS};
    while (has_more(words)) {
        if (words_accept(words, "forgets"))
            step->program.in_memory = true;
        else if (words_accept(words, "local"))
            step->program.is_local = true;
        else if (!read_option(reading, step))
            words_refuse(words,
                         "%s: expected local, forgets, health-check, warm-up, in, on or stays",
                         words->all[words->next]);
    }
}

void reading_deploy(struct reading *reading)
{
    struct scenario_step *step = begin_step(reading, SCENARIO_DEPLOY);

    read_source(reading, &step->program);
    reading->scenario->uses[step->service].rolls_back = true;
}

static unsigned read_rate(struct words *words)
{
    const char *text = words_next(words, "a rate such as 200/s, off or anew");
    uint64_t rate = 0;

    if (!text_equals(number_scan(text, 1, LOAD_RATE_MAX, &rate), "/s"))
        words_refuse(words, "%s: expected a rate from 1/s to %d/s, off or anew", text,
                     LOAD_RATE_MAX);
    return (unsigned)rate;
}

static void add_path(struct words *words, struct load_plan *out)
{
    if (load_path_count(out) == LOAD_PATHS_MAX)
        words_refuse(words, "path: a load must have at most %d paths", LOAD_PATHS_MAX);
    else
        read_path(words, out->paths[load_path_count(out)]);
}

static void read_plan(struct words *words, bool is_store, struct load_plan *out)
{
    *out = (struct load_plan){.rate = read_rate(words), .timeout_ms = TIMEOUT_MS};
    while (has_more(words)) {
        if (words_accept(words, "timeout"))
            out->timeout_ms = words_time(words, TIMEOUT_MAX_MS);
        else if (!is_store && !load_is_tcp(out->request) && words_accept(words, "path"))
            add_path(words, out);
        else if (is_store || !reading_request_option(words, out))
            words_refuse(words, "%s: expected %stimeout", words->all[words->next],
                         is_store                    ? ""
                         : load_is_tcp(out->request) ? "send, expect or "
                                                     : "path, method, header, body, tcp or ");
    }
    if (out->timeout_ms == 0)
        words_refuse(words, "timeout: expected a time above 0");
}

void reading_load(struct reading *reading)
{
    struct scenario_step *step = begin_step(reading, SCENARIO_LOAD);
    struct scenario_use *use = &reading->scenario->uses[step->service];
    struct words *words = &reading->words;

    if (strcmp(reading->options.runtime, "hollow") == 0)
        words_refuse(words, "load: hollow tasks do not answer requests; choose another runtime");
    if (words_accept(words, "command")) {
        step->kind = SCENARIO_LOAD_COMMAND;
        use->has_load_command = true;
        reading_tool(reading, READING_TIME_MAX_MS);
        return;
    }
    if (use->has_load_command && words_accept(words, "off"))
        return;
    if (words_accept(words, "anew"))
        step->kind = SCENARIO_RESET_STATS;
    else if (!words_accept(words, "off"))
        read_plan(words, use->is_store, &step->load);
    if (step->load.rate == 0 && !use->is_loaded)
        words_refuse(words, "%s: no load has been started yet", words->text);
    if (!use->is_loaded)
        use->has_tcp_load = load_is_tcp(step->load.request);
    else if (step->load.rate > 0 && use->has_tcp_load != load_is_tcp(step->load.request))
        words_refuse(words, "load: a service's loads must be all tcp or all HTTP");
    use->is_loaded = true;
}
