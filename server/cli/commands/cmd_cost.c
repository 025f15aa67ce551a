/* `cais cost`: shows what services reserve and use, what that costs, and which services are
 * oversized. */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/base/timestamp.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/cost/cost_print.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/system/duration.h"

#define SEPARATORS ", "

enum { BY_MAX = 8 };

struct options {
    const char *program;
    struct operate operate;
    const char *since, *until, *cluster, *service, *after;
    const char *by[BY_MAX];
    size_t by_count;
    bool csv, is_advice;
};

/* ---- building the request: these return false after printing an error */

/* Parse a duration before now, a month, a day or a timestamp. A bare number is refused, because it
 * would be read as seconds since 1970. */
static bool read_time(const char *text, int64_t *out_ms)
{
    scope(text_free) char *month = mem_format("%s-01T00:00:00Z", text);
    scope(text_free) char *day = mem_format("%sT00:00:00Z", text);
    scope(text_free) char *minute = mem_format("%s:00Z", text);
    int64_t ago_s = duration_seconds(text), now_s = time(NULL);

    if (text[strspn(text, "0123456789.")] == '\0')
        return false;
    if (ago_s > 0) {
        *out_ms = ago_s < now_s ? (now_s - ago_s) * 1000 : 0;
        return true;
    }
    return timestamp_read(text, out_ms) || timestamp_read(month, out_ms) ||
           timestamp_read(day, out_ms) || timestamp_read(minute, out_ms);
}

static bool add_time(const struct options *options, const char *name, const char *text,
                     json_t *request)
{
    int64_t ms;

    if (!text)
        return true;
    if (!read_time(text, &ms)) {
        cli_failed(options->program,
                   "--%s %s: expected a value such as 24h, 30d, 2026-12, 2026-12-24 or "
                   "2026-12-24T08:00:00Z",
                   name, text);
        return false;
    }
    json_object_set_new(request, name, json_real((double)ms / 1000));
    return true;
}

static bool add_group(const struct options *options, const char *word, json_t *request)
{
    static const struct {
        const char *word, *group; /* `group` is NULL for a period. */
    } rows[] = {
        {"cluster", "cluster"},
        {"service", "service"},
        {"launch-type", "launchType"},
        {"launchType", "launchType"},
        {"spot", "spot"},
        {"zone", "zone"},
        {"hour", NULL},
        {"day", NULL},
        {"month", NULL},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (strcasecmp(rows[i].word, word) != 0)
            continue;
        if (rows[i].group)
            return json_array_append_new(json_object_get(request, "groupBy"),
                                         json_string(rows[i].group)) == 0;
        if (!json_object_get(request, "period"))
            return json_object_set_new(request, "period", json_string(rows[i].word)) == 0;
    }
    cli_failed(options->program,
               "--by %s: expected cluster, service, launch-type, spot, zone, or at most one of "
               "hour, day and month",
               word);
    return false;
}

static bool add_groups(const struct options *options, json_t *request)
{
    if (options->by_count == 0 && !options->is_advice)
        return add_group(options, "cluster", request) && add_group(options, "service", request);
    for (size_t i = 0; i < options->by_count; i++) {
        scope(text_free) char *words = mem_string(options->by[i]);
        char *rest = NULL;

        for (const char *word = strtok_r(words, SEPARATORS, &rest); word;
             word = strtok_r(NULL, SEPARATORS, &rest))
            if (!add_group(options, word, request))
                return false;
    }
    return true;
}

static bool add_name(const struct options *options, const char *name, const char *text,
                     json_t *request)
{
    if (!text || json_object_set_new(request, name, json_string(text)) == 0)
        return true;
    cli_failed(options->program, "--%s: not valid UTF-8", name);
    return false;
}

static bool add_advice(const struct options *options, json_t *request)
{
    int64_t after_s = options->after ? duration_seconds(options->after) : 0;

    if (options->is_advice)
        json_object_set_new(request, "advice", json_true());
    if (after_s > 0)
        json_object_set_new(request, "adviceAfterSeconds", json_integer(after_s));
    else if (options->after)
        cli_failed(options->program, "--after %s: expected a duration such as 90m, 24h or 7d",
                   options->after);
    return after_s > 0 || !options->after;
}

static bool fill_request(const struct options *options, json_t *request)
{
    if (options->csv && options->operate.json) {
        cli_failed(options->program, "--csv and --json cannot be used together");
        return false;
    }
    return add_time(options, "since", options->since, request) &&
           add_time(options, "until", options->until, request) && add_groups(options, request) &&
           add_name(options, "cluster", options->cluster, request) &&
           add_name(options, "service", options->service, request) && add_advice(options, request);
}

/* ---- requests */

static void append_all(json_t *report, const json_t *page, const char *member)
{
    if (!json_object_get(report, member))
        json_object_set_new(report, member, json_array());
    json_array_extend(json_object_get(report, member), json_object_get(page, member));
}

/* Fetch all pages and merge them. Return the report, which the caller frees, or NULL after printing
 * an error. Modifies the request's times. */
static json_t *fetch_all_pages(const struct options *options, json_t *request)
{
    json_t *report =
        operate_request(options->program, &options->operate, "GetCost", json_incref(request));

    while (json_object_get(report, "nextSince")) {
        json_t *page;

        json_object_set(request, "since", json_object_get(report, "nextSince"));
        json_object_set(request, "until", json_object_get(report, "until"));
        page =
            operate_request(options->program, &options->operate, "GetCost", json_incref(request));
        if (!page) {
            json_decref(report);
            return NULL;
        }
        append_all(report, page, "periods");
        append_all(report, page, "rows");
        json_object_del(report, "nextSince");
        json_object_set(report, "nextSince", json_object_get(page, "nextSince"));
        json_decref(page);
    }
    return report;
}

static int print(const struct options *options, const json_t *request, const json_t *report)
{
    enum cost_format format = options->csv ? COST_CSV : COST_TABLE;

    if (options->operate.json)
        reply_print(report);
    else if (options->is_advice)
        cost_print_advice(report, format);
    else
        cost_print_rows(request, report, format);
    if (fflush(stdout) != 0 || ferror(stdout))
        return cli_failed(options->program, "the report could not be written in full");
    if (!options->operate.json)
        cost_print_notes(options->program, report);
    return EXIT_DONE;
}

/* `own` is the one flag in which the two commands differ. */
static int run(int argc, char **argv, struct options *options, struct flag own, const char *doc)
{
    const struct flag flags[] = {
        own,
        {"since", "TIME",
         options->is_advice ? "Start time in UTC: a duration ago (30d), a month (2026-12) "
                              "or a day (2026-12-24) [14d]"
                            : "Start time in UTC: a duration ago (30d), a month (2026-12) "
                              "or a day (2026-12-24) [this month]",
         FLAG_AT(&options->since)},
        {"until", "TIME", "End time, exclusive [now]", FLAG_AT(&options->until)},
        {"cluster", "NAME", "Only this cluster", FLAG_AT(&options->cluster)},
        {"service", "NAME", "Only this service, or the standalone tasks of this family",
         FLAG_AT(&options->service)},
        {"csv", NULL, "Print CSV", FLAG_AT(&options->csv)},
    };
    json_t *request = json_pack("{s:[]}", "groupBy"), *report = NULL;
    int code = EXIT_USAGE;

    options->program = argv[0];
    options->operate.own = flags;
    options->operate.own_count = sizeof flags / sizeof *flags;
    operate_parse(argc, argv, OPERATE_JSON, NULL, doc, &options->operate);
    if (options->is_advice && !options->since && !options->until)
        options->since = "14d";
    if (fill_request(options, request)) {
        report = fetch_all_pages(options, request);
        code = report ? print(options, request, report) : EXIT_FAILED;
    }
    json_decref(report);
    json_decref(request);
    operate_fini(&options->operate);
    return code;
}

static int show_main(int argc, char **argv)
{
    struct options options = {0};
    const struct flag by = {"by", "LIST",
                            "Group by cluster, service, launch-type, spot, zone, "
                            "and one of hour, day or month [cluster,service]",
                            FLAG_LIST(options.by, &options.by_count, BY_MAX)};

    return run(argc, argv, &options, by,
               "Show the vCPU, GB and GPU hours that tasks reserved and used, and what the "
               "reservations cost at current prices.");
}

static int advice_main(int argc, char **argv)
{
    struct options options = {.is_advice = true};
    const struct flag after = {"after", "TIME",
                               "Only tasks that were measured for at least this long [24h]",
                               FLAG_AT(&options.after)};

    return run(argc, argv, &options, after,
               "Show the services and families whose tasks reserve far more than their peak usage, "
               "a size that would suffice, and what it would have saved.");
}

int cost_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"show", "[--by LIST] [--csv] …", "show usage and costs (default)", show_main},
        {"advice", NULL, "find tasks that reserve far more than they use", advice_main},
        {"prices", "COMMAND …", "list, set or remove hourly prices", prices_main},
    };

    if (cli_command_is_omitted(argc, argv))
        return show_main(argc, argv);
    return cli_dispatch("cais cost", "Show what services reserve and use, and what that costs.",
                        commands, sizeof commands / sizeof *commands, argc, argv);
}
