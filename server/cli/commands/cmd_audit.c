/*
 * `cais audit`: shows who changed what, from the records of all managers.
 */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/api/cloudtrail/api.h"
#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/timestamp.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/connection/contact.h"
#include "server/cli/past_time.h"
#include "server/cli/reply.h"
#include "server/system/clock.h"
#include "server/system/duration.h"

#define TARGET "CloudTrail_20131101.LookupEvents"

enum {
    TIMEOUT_MS = 20000,
    DEFAULT_COUNT = 50, /* Records shown without --since or --most. */
    MAX_COUNT = 100000,
    FOLLOW_INTERVAL_S = 1,
    FOLLOW_OVERLAP_MS =
        5000, /* Managers' clocks differ, so --follow requests this much overlap each time. */
    ARN_COLONS = 5,
};

struct options {
    const char *program;
    struct contact_options contact;
    const char *since, *limit;
    const char *user, *name, *resource;
    bool json, follow;
};

/* ---- requests */

struct search {
    const struct options *options;
    struct contact *contact;
    int64_t from_ms; /* 0 to start at the first record. */
    size_t limit;
    json_t *missing; /* Names of the managers that did not respond last time. */
};

static void add_attribute(json_t *list, const char *key, const char *value)
{
    if (value)
        json_array_append_new(list,
                              json_pack("{s:s,s:s}", "AttributeKey", key, "AttributeValue", value));
}

/* The caller frees the result. */
static json_t *request_of(const struct search *search, const char *token)
{
    json_t *attributes = json_array(), *request;

    add_attribute(attributes, "Username", search->options->user);
    add_attribute(attributes, "EventName", search->options->name);
    add_attribute(attributes, "ResourceName", search->options->resource);
    request = json_pack("{s:o}", "LookupAttributes", attributes);
    if (search->from_ms > 0)
        json_object_set_new(request, "StartTime", json_real((double)search->from_ms / 1000));
    if (token)
        json_object_set_new(request, "NextToken", json_string(token));
    return request;
}

/* Return the response, which the caller frees, or NULL after printing an error. */
static json_t *fetch_page(const struct search *search, const char *token)
{
    return contact_request(search->options->program, search->contact, TARGET,
                           request_of(search, token), TIMEOUT_MS);
}

/* Return whether the event marks a manager whose records are missing. Warns about that manager
 * once, until it responds again. */
static bool is_missing(const struct search *search, const json_t *event, json_t *missing)
{
    const char *name = reply_text(event, "eventName");
    const char *manager = reply_text(json_object_get(event, "additionalEventData"), "manager");

    if (!name || strcmp(name, MISSING_MANAGER) != 0 || !manager)
        return false;
    if (!json_object_get(search->missing, manager) && !json_object_get(missing, manager))
        fprintf(stderr, "%s: manager %s is not responding: its latest records may be missing\n",
                search->options->program, manager);
    json_object_set_new(missing, manager, json_true());
    return true;
}

static void collect_events(const struct search *search, const json_t *response, json_t *missing,
                           json_t *records)
{
    const json_t *event;
    size_t i;

    json_array_foreach(json_object_get(response, "Events"), i, event)
    {
        const char *text = reply_text(event, "CloudTrailEvent");
        json_t *record = text ? json_loads(text, 0, NULL) : NULL;

        if (record && !is_missing(search, record, missing) &&
            json_array_size(records) < search->limit)
            json_array_append(records, record);
        json_decref(record);
    }
}

/* Return the records, newest first, or NULL after printing an error. The caller frees the
 * result. */
static json_t *find_records(struct search *search)
{
    scope(text_free) char *token = NULL;
    json_t *records = json_array(), *missing = json_object();

    do {
        json_t *response = fetch_page(search, token);

        if (!response) {
            json_decref(records);
            json_decref(missing);
            return NULL;
        }
        collect_events(search, response, missing, records);
        free(token);
        token = reply_text(response, "NextToken") ? mem_string(reply_text(response, "NextToken"))
                                                  : NULL;
        json_decref(response);
    } while (token && json_array_size(records) < search->limit);
    json_decref(search->missing);
    search->missing = missing;
    return records;
}

/* ---- printing */

/* Print a cell and its padding. Width 0 means the last cell of the line. */
static void print_cell(const char *text, int width)
{
    scope(text_free) char *masked = safe_text_masked(text && *text ? text : "-");
    int shown = 0;

    fputs(masked, stdout);
    for (const char *at = masked; *at; at++)
        shown += ((unsigned char)*at & 0xc0) != 0x80;
    if (width == 0)
        putchar('\n');
    else
        printf("%*s", width > shown ? width - shown + 2 : 2, "");
}

/* A role is printed as "role/session". */
static void print_user(const json_t *identity)
{
    const json_t *issuer =
        json_object_get(json_object_get(identity, "sessionContext"), "sessionIssuer");
    const char *role = reply_text(issuer, "userName"), *id = reply_text(identity, "principalId");
    const char *session = role && id ? strchr(id, ':') : NULL;
    scope(text_free) char *both = session ? mem_format("%s/%s", role, session + 1) : NULL;

    print_cell(both ? both : reply_text(identity, "userName"), 16);
}

/* Print an ARN without its common prefix. */
static void print_resource(const json_t *resources)
{
    const char *arn = reply_text(json_array_get(resources, 0), "ARN"), *at = arn;

    for (int i = 0; at && i < ARN_COLONS; i++)
        at = strchr(at, ':') ? strchr(at, ':') + 1 : NULL;
    print_cell(at ? at : arn, 0);
}

static void print_heading(void)
{
    static const struct {
        const char *name;
        int width;
    } columns[] = {{"TIME (UTC)", 20}, {"WHO", 16},  {"WHAT", 24},
                   {"RESULT", 22},     {"FROM", 15}, {"ON", 0}};

    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++)
        print_cell(columns[i].name, columns[i].width);
}

static void print_record(const json_t *record, bool json)
{
    const char *error = reply_text(record, "errorCode");

    if (json) {
        json_dumpf(record, stdout, JSON_COMPACT);
        putchar('\n');
        return;
    }
    print_cell(reply_text(record, "eventTime"), 20);
    print_user(json_object_get(record, "userIdentity"));
    print_cell(reply_text(record, "eventName"), 24);
    print_cell(error ? error : "done", 22);
    print_cell(reply_text(record, "sourceIPAddress"), 15);
    print_resource(json_object_get(record, "resources"));
}

/* Print the records oldest first, except those whose IDs are in `seen`. */
static void print_records(const json_t *records, const json_t *seen, bool json)
{
    for (size_t i = json_array_size(records); i-- > 0;) {
        const json_t *record = json_array_get(records, i);
        const char *id = reply_text(record, "eventID");

        if (id && !json_object_get(seen, id))
            print_record(record, json);
    }
    fflush(stdout);
}

/* ---- following */

/* The caller frees the result. */
static json_t *ids_of(const json_t *records)
{
    json_t *ids = json_object();
    const json_t *record;
    size_t i;

    json_array_foreach(records, i, record)
        json_object_set_new(ids, reply_text(record, "eventID"), json_true());
    return ids;
}

/* Follow until an error or until the user interrupts. Takes ownership of `records`, which were
 * already printed. */
static int follow(struct search *search, json_t *records)
{
    search->limit = MAX_COUNT;
    while (records) {
        json_t *seen = ids_of(records);
        int64_t from_ms = (int64_t)clock_wall_ms() - FOLLOW_OVERLAP_MS;

        json_decref(records);
        sleep(FOLLOW_INTERVAL_S);
        search->from_ms = from_ms;
        records = find_records(search);
        if (records)
            print_records(records, seen, search->options->json);
        json_decref(seen);
    }
    return EXIT_FAILED;
}

/* ---- the command line */

static bool read_limit(const struct options *options, size_t *out)
{
    char *end;
    long limit;

    *out = options->since ? MAX_COUNT : DEFAULT_COUNT;
    if (!options->limit)
        return true;
    errno = 0;
    limit = strtol(options->limit, &end, 10);
    *out = (size_t)limit;
    return errno == 0 && end != options->limit && !*end && limit > 0 && limit <= MAX_COUNT;
}

static int show(struct search *search)
{
    const struct options *options = search->options;
    json_t *records = find_records(search);

    if (!records)
        return EXIT_FAILED;
    if (!options->json)
        print_heading();
    print_records(records, NULL, options->json);
    if (options->follow)
        return follow(search, records);
    json_decref(records);
    return EXIT_DONE;
}

static int run_search(const struct options *options)
{
    scope(contact_free) struct contact *contact = contact_find(options->program, &options->contact);
    struct search search = {.options = options, .contact = contact};
    int code;

    if (options->since && !past_time_read(options->since, &search.from_ms)) {
        cli_failed(options->program, "--since %s: " PAST_TIME_EXPECTED, options->since);
        return EXIT_USAGE;
    }
    if (!read_limit(options, &search.limit)) {
        cli_failed(options->program, "--most %s: expected a number from 1 to %d", options->limit,
                   MAX_COUNT);
        return EXIT_USAGE;
    }
    search.missing = json_object();
    code = show(&search);
    json_decref(search.missing);
    return code;
}

int audit_main(int argc, char **argv)
{
    struct options options = {.program = argv[0]};
    const struct flag flags[] = {
        CONTACT_FLAGS(&options.contact),
        {"since", "TIME", "show all records of the last 90m or 2d, or since a timestamp",
         FLAG_AT(&options.since)},
        {"most", "N", "show at most N of the latest records [50, or all with --since]",
         FLAG_AT(&options.limit)},
        {"user", "NAME", "only calls by this user, role or key", FLAG_AT(&options.user)},
        {"name", "NAME", "only calls of this operation, such as RunTask", FLAG_AT(&options.name)},
        {"resource", "NAME", "only calls on this resource: an ARN, or a name in it",
         FLAG_AT(&options.resource)},
        {"follow", NULL, "keep printing new records", FLAG_AT(&options.follow), .letter = 'f'},
        {"json", NULL, "print complete records, one per line", FLAG_AT(&options.json)},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .doc = "Show who changed what, from where, and with what result, from the records of all "
               "managers.",
    };

    arguments_parse(argc, argv, &arguments);
    return run_search(&options);
}
