/* `cais events`: shows what has happened to tasks, workers, services and deployments. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/timestamp.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"

enum {
    DEFAULT_COUNT = 50, /* Events shown without --after. */
    FOLLOW_INTERVAL_US = 250000,
};

struct reading {
    const char *program;
    struct operate operate;
    bool follow;
    bool aws;          /* Print EventBridge's JSON. */
    json_int_t cursor; /* Number of the last event shown; -1 if not known yet. */
    json_int_t last;   /* Number of the newest event, as of the last response. */
};

/* ---- printing */

static void print_member(const json_t *event, const char *before, const char *key)
{
    const char *text = reply_text(event, key);

    if (!text)
        return;
    fputs(before, stdout);
    reply_print_message(text);
}

static void print_line(const json_t *event)
{
    const json_t *connected = json_object_get(event, "agentConnected");
    scope(buffer_fini) struct buffer time = {0};

    timestamp_print((int64_t)(json_number_value(json_object_get(event, "time")) * 1000 + 0.5),
                    &time);
    printf("%lld %s", reply_number(event, "number"), buffer_text(&time));
    print_member(event, " ", "kind");
    print_member(event, " ", "cluster");
    print_member(event, "/", "service");
    print_member(event, "/", "worker");
    print_member(event, " ", "id");
    print_member(event, " ", "eventName");
    print_member(event, " ", "status");
    print_member(event, " ", "lastStatus");
    print_member(event, " desired=", "desiredStatus");
    if (json_object_get(event, "version"))
        printf(" version=%lld", reply_number(event, "version"));
    if (connected)
        printf(" agent=%s", json_is_true(connected) ? "connected" : "silent");
}

/* Print a page and advance the cursor past it. Takes ownership of `response`. */
static void print_page(struct reading *reading, json_t *response)
{
    const json_t *event;
    size_t i;

    reading->last = reply_number(response, "last");
    if (reading->cursor > reading->last)
        fprintf(stderr, "%s: the log ends at %lld, before %lld: was the cluster restored?\n",
                reading->program, reading->last, reading->cursor);
    if (reply_number(response, "lost") > 0)
        fprintf(stderr, "%s: %lld events are missing here: the log keeps only the newest events\n",
                reading->program, reply_number(response, "lost"));
    json_array_foreach(json_object_get(response, "events"), i, event)
    {
        if (reading->aws && !reply_text(event, "aws"))
            continue;
        if (reading->aws)
            fputs(reply_text(event, "aws"), stdout);
        else if (reading->operate.json)
            json_dumpf(event, stdout, JSON_COMPACT | JSON_REAL_PRECISION(13));
        else
            print_line(event);
        putchar('\n');
    }
    reading->cursor = reply_number(response, "cursor");
    json_decref(response);
}

/* ---- requests */

/* The caller frees the result. */
static json_t *next_request(const struct reading *reading)
{
    return reading->cursor < 0
               ? json_pack("{s:i,s:b}", "latest", DEFAULT_COUNT, "aws", reading->aws)
               : json_pack("{s:I,s:b}", "after", reading->cursor, "aws", reading->aws);
}

/* Return the next page, which the caller frees, or NULL after printing an error. */
static json_t *fetch_page(const struct reading *reading)
{
    return operate_request(reading->program, &reading->operate, "ListEvents",
                           next_request(reading));
}

/* Return the next page, which the caller frees. Retries for as long as there is no leader or the
 * manager is unreachable, and prints only the first failure. */
static json_t *await_page(const struct reading *reading)
{
    json_t *response = fetch_page(reading);

    if (response)
        return response;
    while (!response) {
        usleep(FOLLOW_INTERVAL_US);
        response = operate_try(&reading->operate, "ListEvents", next_request(reading));
    }
    fprintf(stderr, "%s: the manager is responding again\n", reading->program);
    return response;
}

/* Without --follow, stop at the newest event of the first response, however fast new events
 * arrive. */
static int show(struct reading *reading)
{
    json_t *response = fetch_page(reading);
    json_int_t end = reply_number(response, "last");

    while (response) {
        print_page(reading, response);
        if (fflush(stdout) != 0)
            return cli_failed(reading->program, "cannot write to standard output");
        if (!reading->follow && (reading->cursor >= end || reading->cursor >= reading->last))
            return EXIT_DONE;
        if (reading->cursor >= reading->last)
            usleep(FOLLOW_INTERVAL_US);
        response = reading->follow ? await_page(reading) : fetch_page(reading);
    }
    return EXIT_FAILED;
}

/* ---- the command line */

static bool read_cursor(const char *text, json_int_t *out)
{
    char *end;

    errno = 0;
    *out = strtoll(text, &end, 10);
    return errno == 0 && end != text && !*end && *out >= 0;
}

int events_main(int argc, char **argv)
{
    struct reading reading = {.program = argv[0], .cursor = -1};
    struct contact_options contact = {0};
    const char *after = NULL;
    const struct flag flags[] = {
        CONTACT_FLAGS(&contact),
        {"after", "NUMBER",
         "show all events after this number; 0 shows all that are kept [the latest 50]",
         FLAG_AT(&after)},
        {"aws", NULL, "print EventBridge JSON as rules receive it, one event per line",
         FLAG_AT(&reading.aws)},
        {"follow", NULL, "keep printing new events", FLAG_AT(&reading.follow), .letter = 'f'},
        {"json", NULL, "print one JSON object per line", FLAG_AT(&reading.operate.json),
         .letter = 'j'},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .doc = "Show the state changes of tasks, workers, services and deployments, oldest first.",
    };
    int code;

    arguments_parse(argc, argv, &arguments);
    if (after && !read_cursor(after, &reading.cursor)) {
        cli_failed(argv[0], "--after %s: expected an event number or 0", after);
        return EXIT_USAGE;
    }
    reading.operate.contact = contact_find(argv[0], &contact);
    code = show(&reading);
    operate_fini(&reading.operate);
    return code;
}
