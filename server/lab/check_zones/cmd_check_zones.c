/*
 * `cais lab check-zones`: cuts each zone of a running lab in turn, under load, and reports whether
 * each service survives.
 */
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "proto/level/version.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/no_lab.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/lab/check_zones/settle.h"
#include "server/lab/check_zones/zone_cut.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/load/load.h"
#include "server/lab/ready.h"
#include "server/lab/report/commit.h"
#include "server/lab/report/compare.h"
#include "server/lab/report/outputs.h"
#include "server/lab/report/report.h"
#include "server/lab/world.h"
#include "server/system/shell_word.h"

enum {
    DEFAULT_RATE = 20,
    RATE_MAX = 500,
    CAIS_OUTAGE_S = 30,
    AWS_OUTAGE_S = 300, /* A failed health check, a task's start and a failover fit into it. */
    OUTAGE_MAX_S = 3600,
    SETTLE_MS = 60 * 1000, /* Besides the longest wait for a recovery. */
    API_TIMEOUT_MS = 2000,
};

struct check_zones {
    const char *program, *requested_dir;
    const char *zone_names[LAYOUT_ZONES_MAX];
    size_t zone_name_count;
    int64_t max_outage_s; /* 0 for the default. */
    unsigned rate;
    bool json;
    struct outputs outputs;
    struct application application;

    char *dir, *endpoint, *command;
    struct layout *layout;
    bool is_chosen[LAYOUT_ZONES_MAX];
};

/* ---- arguments */

static void read_arguments(int argc, char **argv, struct check_zones *check)
{
    struct application_choices *choices = &check->application.choices;
    const struct flag flags[] = {
        {"dir", "DIR", "The lab's directory", FLAG_AT(&check->requested_dir), .letter = 'd'},
        {"path", "[SERVICE=]/PATH",
         "Request this path, such as one that uses the database; may be repeated. The default is "
         "/, or else the path of the health check",
         FLAG_LIST(choices->paths, &choices->path_count, APPLICATION_PATHS_MAX)},
        {"skip", "NAME", "Do not load or judge this service or database; may be repeated",
         FLAG_LIST(choices->skips, &choices->skip_count, APPLICATION_SKIPS_MAX)},
        {"zone", "ZONE", "Cut only this zone; may be repeated",
         FLAG_LIST(check->zone_names, &check->zone_name_count, LAYOUT_ZONES_MAX)},
        {"max-outage", "TIME",
         "The longest outage that a service may have (default 30s; in a lab with --like-aws, 5m "
         "of AWS's time)",
         FLAG_AT(&check->max_outage_s), .min = 1, .max = OUTAGE_MAX_S},
        {"rate", "N", "Requests per second for each service (default 20)", FLAG_AT(&check->rate),
         .min = 1, .max = RATE_MAX},
        OUTPUTS_FLAGS(&check->outputs),
        reply_json_flag(&check->json),
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .doc = "Find the public services of the running lab, load them, and cut the power of each "
               "zone in turn. Show whether each service survives, its outage, and the cause of a "
               "failure. See docs/reference/check-zones.md. Exits 0 if all survive, 1 if not "
               "or if the check is inconclusive, 2 if an argument is invalid.",
    };

    arguments_parse(argc, argv, &arguments);
}

/* Return the command that repeats the check, without its reports. The caller frees it. */
static char *rerun_command(const struct check_zones *check)
{
    const struct application_choices *choices = &check->application.choices;
    scope(buffer_fini) struct buffer line = {0};

    buffer_append_text(&line, "cais lab check-zones");
    if (check->requested_dir)
        shell_append_flag(&line, "dir", check->dir);
    for (size_t i = 0; i < choices->path_count; i++)
        shell_append_flag(&line, "path", choices->paths[i]);
    for (size_t i = 0; i < choices->skip_count; i++)
        shell_append_flag(&line, "skip", choices->skips[i]);
    for (size_t i = 0; i < check->zone_name_count; i++)
        shell_append_flag(&line, "zone", check->zone_names[i]);
    if (check->max_outage_s)
        buffer_append_format(&line, " --max-outage %llds", (long long)check->max_outage_s);
    if (check->rate != DEFAULT_RATE)
        buffer_append_format(&line, " --rate %u", check->rate);
    return mem_string(buffer_text(&line));
}

/* ---- the lab: each function returns NULL, or an error message that the caller frees */

static char *choose_zones(struct check_zones *check)
{
    for (unsigned zone = 0; zone < check->layout->options.zones; zone++)
        check->is_chosen[zone] = check->zone_name_count == 0;
    for (size_t i = 0; i < check->zone_name_count; i++) {
        unsigned zone;

        if (layout_find_zone(check->layout, check->zone_names[i], &zone) != 0)
            return mem_format("--zone %s: the lab has no such zone", check->zone_names[i]);
        check->is_chosen[zone] = true;
    }
    return NULL;
}

/* Without a majority no task is replaced, which would say nothing about the application. */
static char *check_managers(const struct check_zones *check)
{
    const struct layout *layout = check->layout;
    size_t counts[LAYOUT_ZONES_MAX] = {0};

    for (size_t i = 0; i < layout->manager_count; i++) {
        unsigned zone = layout->nodes[i].zone;

        if (check->is_chosen[zone] && 2 * ++counts[zone] >= layout->manager_count)
            return mem_format("the lab's own managers would not survive %s; start a lab with at "
                              "least three managers and three zones",
                              layout->zones[zone]);
    }
    return NULL;
}

static char *open_lab(struct check_zones *check)
{
    struct layout_options options;

    if (!lab_dir_read_running(check->dir, &options))
        return no_lab_message(check->dir);
    check->layout = layout_new(&options);
    check->endpoint = mem_format("http://%s:%u", options.api_host, options.api_port);
    check->application.api = (struct service_api){check->endpoint, API_TIMEOUT_MS, false};
    check->application.layout = check->layout;
    return NULL;
}

/* ---- the cuts */

static unsigned lab_ms(const struct check_zones *check, int64_t world_s)
{
    return (unsigned)(world_s * 1000 / MAX(check->layout->options.aws_speed, 1));
}

static struct zone_cut plan_cuts(struct check_zones *check)
{
    unsigned aws_speed = check->layout->options.aws_speed;
    unsigned default_ms = lab_ms(check, aws_speed ? AWS_OUTAGE_S : CAIS_OUTAGE_S);
    unsigned limit_ms = check->max_outage_s ? lab_ms(check, check->max_outage_s) : default_ms;

    return (struct zone_cut){.dir = check->dir,
                             .layout = check->layout,
                             .application = &check->application,
                             .trial = {.aws_speed = aws_speed, .limit_ms = limit_ms},
                             .rate = check->rate,
                             .timeout_ms = MAX(limit_ms, default_ms),
                             .command = check->command};
}

/* A lab that has not settled once is not waited for again. Its speed does not shorten the wait,
 * because images are pulled and programs start no faster. */
static void cut_zones(struct check_zones *check, json_t *report, json_t *rows)
{
    struct zone_cut cut = plan_cuts(check);
    int64_t settle_ms = SETTLE_MS + (int64_t)cut.timeout_ms * MAX(cut.trial.aws_speed, 1);
    json_t *findings;
    char *obstacle = settle_lab(check->dir, check->layout, cut.application, settle_ms, &findings);

    for (unsigned zone = 0; zone < check->layout->options.zones; zone++) {
        scope(text_free) char *logs_dir = NULL;
        json_t *result;

        if (!check->is_chosen[zone])
            continue;
        cut.trial.zone = check->layout->zones[zone];
        cut.trial.findings = findings;
        cut.obstacle = obstacle;
        cut.logs_dir = logs_dir = outputs_logs_dir(&check->outputs, zone, cut.trial.zone);
        if (!obstacle && !check->json)
            printf("Checking the loss of %s.\n", cut.trial.zone);
        fflush(stdout);
        result = zone_cut_run(&cut, rows);
        if (check->outputs.earlier)
            compare_result(result, check->outputs.earlier);
        report_add(report, result);
        if (obstacle)
            continue;
        json_decref(findings);
        obstacle = settle_lab(check->dir, check->layout, cut.application, settle_ms, &findings);
    }
    json_decref(findings);
    free(obstacle);
}

/* ---- the verdict */

/* The results have what could not be measured or emulated. */
static json_t *list_untested(const struct check_zones *check, const json_t *report)
{
    const json_t *first = json_array_get(json_object_get(report, "scenarios"), 0);
    json_t *sentences = application_untested(&check->application);

    for (unsigned zone = 0; zone < check->layout->options.zones; zone++)
        if (!check->is_chosen[zone])
            json_array_append_new(sentences,
                                  json_sprintf("the loss of %s", check->layout->zones[zone]));
    json_array_extend(sentences, json_object_get(first, "notes"));
    return sentences;
}

static void print_rows(const json_t *rows)
{
    scope(table_free) struct table *table =
        table_new("ZONE", "SERVICE", "RESULT", "OUTAGE", "CAUSE", NULL);

    for (size_t i = 0; i < json_array_size(rows); i++)
        for (const char *const *column = report_zone_columns; *column; column++)
            table_add(table, reply_text(json_array_get(rows, i), *column));
    table_print(table, stdout);
}

static void print_line(const char *start, const char *text)
{
    fputs(start, stdout);
    reply_print_text(text);
    puts("");
}

static void print_verdict(const json_t *report)
{
    const json_t *table = json_object_get(report, "zoneCheck"), *each, *doubt;
    size_t i, k;

    puts("");
    print_rows(json_object_get(table, "rows"));
    printf("\n%s\nNot tested:\n", reply_text(table, "world"));
    json_array_foreach(json_object_get(table, "notTested"), i, each)
        print_line("  ", json_string_value(each));
    json_array_foreach(json_object_get(report, "scenarios"), i, each)
    {
        json_array_foreach(json_object_get(each, "doubts"), k, doubt)
        {
            printf("In %s", reply_text(each, "file"));
            print_line(", ", json_string_value(doubt));
        }
    }
    puts(report_is(report, "verdict", "held")     ? "Survived."
         : report_is(report, "verdict", "failed") ? "Did not survive."
                                                  : "Inconclusive.");
}

static json_t *begin_report(const struct check_zones *check)
{
    bool is_modified;
    scope(text_free) char *commit = commit_find("./-", &is_modified);
    json_t *report = report_begin(&(struct report_subject){version_text, (int64_t)time(NULL) * 1000,
                                                           1, check->command, commit, is_modified});

    if (check->outputs.earlier)
        compare_begin(report, check->outputs.earlier);
    return report;
}

static int check_and_report(struct check_zones *check)
{
    json_auto_t *report = begin_report(check);
    scope(text_free) char *world = world_describe(check->layout->options.aws_speed);
    json_t *rows = json_array();
    int code;

    ready_block_signals();
    signal(SIGPIPE, SIG_IGN); /* The zone must be restored even if the reader of stdout exits. */
    cut_zones(check, report, rows);
    json_object_set_new(report, "zoneCheck",
                        json_pack("{s:s, s:o, s:o}", "world", world, "rows", rows, "notTested",
                                  list_untested(check, report)));
    code = outputs_write(&check->outputs, report, !check->json);
    if (check->json)
        reply_print(report);
    else
        print_verdict(report);
    return report_is(report, "verdict", "held") ? code : EXIT_FAILED;
}

/* Takes ownership of `problem`, which may be NULL. Returns EXIT_DONE then, and else `code`. */
static int refuse(const struct check_zones *check, char *problem, int code)
{
    if (!problem)
        return EXIT_DONE;
    cli_failed(check->program, "%s", problem);
    free(problem);
    return code;
}

static int run(struct check_zones *check)
{
    int code = refuse(check, application_check_choices(&check->application.choices), EXIT_USAGE);

    if (code == EXIT_DONE)
        code = refuse(check, open_lab(check), EXIT_FAILED);
    if (code == EXIT_DONE)
        code = refuse(check, choose_zones(check), EXIT_USAGE);
    if (code == EXIT_DONE)
        code = refuse(check, check_managers(check), EXIT_FAILED);
    if (code == EXIT_DONE)
        code = refuse(check, application_find(&check->application), EXIT_FAILED);
    if (code == EXIT_DONE)
        code = outputs_open(&check->outputs);
    return code == EXIT_DONE ? check_and_report(check) : code;
}

int check_zones_main(int argc, char **argv)
{
    struct check_zones check = {
        .program = argv[0], .rate = DEFAULT_RATE, .outputs.program = argv[0]};
    int code;

    read_arguments(argc, argv, &check);
    check.dir = lab_dir_select(argv[0], check.requested_dir);
    if (!check.dir)
        return EXIT_FAILED;
    check.command = rerun_command(&check);
    code = run(&check);
    outputs_close(&check.outputs);
    application_fini(&check.application);
    layout_free(check.layout);
    free(check.command);
    free(check.endpoint);
    free(check.dir);
    return code;
}
