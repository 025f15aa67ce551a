#include "server/cli/version/version_report.h"

#include <ctype.h>
#include <limits.h>
#include <stdbool.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/migrations/state/agent_version.h"

enum {
    /* A manager that the leader has not heard from for this long counts as unreachable. */
    SILENT_MS = 3000,
    NAMES_SHOWN = 5,
};

/* ---- versions */

/* Return a character's sort rank. A digit ends the text before it. */
static int rank(char c)
{
    if (c == '~')
        return -1;
    if (!c || isdigit((unsigned char)c))
        return 0;
    return (unsigned char)c + (isalpha((unsigned char)c) ? 0 : UCHAR_MAX);
}

/* Compare the leading numbers, and advance both pointers past their digits. */
static int compare_numbers(const char **one, const char **other)
{
    const char *a = *one + strspn(*one, "0"), *b = *other + strspn(*other, "0");
    size_t a_len = strspn(a, "0123456789"), b_len = strspn(b, "0123456789");

    *one = a + a_len;
    *other = b + b_len;
    return a_len == b_len ? strncmp(a, b, a_len) : a_len < b_len ? -1 : 1;
}

int version_report_compare(const char *one, const char *other)
{
    int order = 0;

    while (order == 0 && (*one || *other)) {
        if (rank(*one) == 0 && rank(*other) == 0)
            order = compare_numbers(&one, &other);
        else
            order = rank(*one++) - rank(*other++);
    }
    return order;
}

/* ---- members */

static bool has(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

/* The caller frees the result. */
static json_t *member_of(const struct levels *program, const json_t *listed, bool responds)
{
    const char *version = reply_text(listed, "release");
    bool is_known = version && *version;
    int order = is_known ? version_report_compare(version, program->release) : 0;
    const char *compared = order < 0 ? "older" : order > 0 ? "newer" : "same";
    json_t *member = json_pack("{s:s?, s:s?, s:s, s:b}", "name", reply_text(listed, "name"),
                               "version", is_known ? version : NULL, "compared",
                               is_known ? compared : "unknown", "answers", responds);

    if (version_is_before(version, program->previous_release))
        json_object_set_new(member, "tooOld", json_true());
    return member;
}

/* List the managers in upgrade order: standbys, voters, then the leader. The caller frees the
 * result. */
static json_t *managers_of(const struct levels *program, const json_t *listed)
{
    json_t *all = json_array();
    size_t standbys = 0, followers = 0, i;
    const json_t *one;

    json_array_foreach(listed, i, one)
    {
        json_t *member = member_of(program, one, reply_number(one, "silentMs") < SILENT_MS);
        const char *role = reply_text(one, "role");
        bool leads = has(one, "leader"), votes = leads || !role || strcmp(role, "standby") != 0;

        json_object_set_new(member, "leader", json_boolean(leads));
        if (json_object_get(one, "highestLevel"))
            json_object_set(member, "highestLevel", json_object_get(one, "highestLevel"));
        json_array_insert_new(all, votes ? standbys + followers : standbys, member);
        standbys += !votes;
        followers += votes && !leads;
    }
    return all;
}

/* The caller frees the result. */
static json_t *workers_of(const struct levels *program, const json_t *listed)
{
    json_t *all = json_array();
    const json_t *one;
    size_t i;

    json_array_foreach(listed, i, one)
    {
        const char *status = reply_text(one, "status");

        if (!status || strcmp(status, "INACTIVE") != 0)
            json_array_append_new(all, member_of(program, one, has(one, "connected")));
    }
    return all;
}

/* ---- the next step */

typedef bool member_test(const json_t *member, const json_t *report);

static bool is_compared(const json_t *member, const char *how)
{
    return strcmp(reply_text(member, "compared"), how) == 0;
}

static bool is_newer(const json_t *member, const json_t *report)
{
    (void)report;
    return is_compared(member, "newer");
}

static bool is_older(const json_t *member, const json_t *report)
{
    (void)report;
    return is_compared(member, "older");
}

static bool is_unknown(const json_t *member, const json_t *report)
{
    (void)report;
    return is_compared(member, "unknown");
}

static bool is_unreachable(const json_t *member, const json_t *report)
{
    return !has(member, "answers") || is_unknown(member, report);
}

static bool is_too_old(const json_t *member, const json_t *report)
{
    (void)report;
    return has(member, "tooOld");
}

static bool holds_low_level(const json_t *member, const json_t *report)
{
    return reply_number(member, "highestLevel") < reply_number(report, "lowestLevel");
}

static bool holds_level(const json_t *member, const json_t *report)
{
    return reply_number(member, "highestLevel") < reply_number(report, "highestLevel");
}

static bool awaits_level(const json_t *member, const json_t *report)
{
    return has(member, "leader") &&
           reply_number(report, "level") < reply_number(report, "highestLevel");
}

/* The next step is the first row that applies to any member. Those members' names are appended to
 * its advice. */
static const struct step {
    const char *name, *members;
    member_test *applies_to;
    const char *advice;
} steps[] = {
    {"upgrade-program", "managers", is_newer, "Upgrade this program first. It is older than"},
    {"restore-managers", "managers", is_unreachable,
     "Do not upgrade while a manager is unreachable. Bring back or remove"},
    {"upgrade-by-steps", "managers", is_too_old,
     "Go through each release, or stop all managers at once (docs/guides/upgrades.md). This "
     "version cannot serve beside"},
    {"raise-level", "managers", holds_low_level,
     "This version cannot serve at the cluster's level. First let it rise: remove --max-level on"},
    {"upgrade-workers", "workers", is_too_old,
     "Managers of this version refuse these workers, so upgrade them first:"},
    {"upgrade-managers", "managers", is_older,
     "Upgrade the managers one at a time, in this order:"},
    {"upgrade-workers", "workers", is_older, "Upgrade these workers, in any order:"},
    {"upgrade-program", "workers", is_newer,
     "Upgrade this program, and then the managers. They are older than"},
    {"check-workers", "workers", is_unknown, "The version is unknown for"},
    {"raise-level", "managers", holds_level,
     "The level is held, so a downgrade is still possible. To let it rise, remove --max-level on"},
    {"wait", "managers", awaits_level, "The level is about to rise. Waiting for the leader,"},
};

/* The caller frees the result. */
static json_t *names_for(const struct step *step, const json_t *report)
{
    json_t *names = json_array();
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(report, step->members), i, one)
    {
        if (step->applies_to(one, report))
            json_array_append(names, json_object_get(one, "name"));
    }
    return names;
}

/* Takes ownership of `names`. The caller frees the result. */
static json_t *next_of(const struct step *step, json_t *names)
{
    scope(buffer_fini) struct buffer advice = {0};
    size_t count = json_array_size(names);

    buffer_append_text(&advice, step->advice);
    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++) {
        const char *name = json_string_value(json_array_get(names, i));

        buffer_append_format(&advice, "%s %s", i > 0 ? "," : "", name ? name : "?");
    }
    if (count > NAMES_SHOWN)
        buffer_append_format(&advice, " and %zu more", count - NAMES_SHOWN);
    buffer_append_text(&advice, ".");
    return json_pack("{s:s, s:o, s:s}", "step", step->name, "names", names, "advice",
                     buffer_text(&advice));
}

/* Return NULL if there is nothing to do. The caller frees the result. */
static json_t *find_next(const json_t *report)
{
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        json_t *names = names_for(&steps[i], report);

        if (json_array_size(names) > 0)
            return next_of(&steps[i], names);
        json_decref(names);
    }
    return NULL;
}

json_t *version_report_of_program(const struct levels *program)
{
    return json_pack("{s:s, s:i, s:i}", "version", program->release, "lowestLevel",
                     (int)program->previous, "highestLevel", (int)program->highest);
}

json_t *version_report_new(const struct levels *program, const json_t *managers,
                           const json_t *workers)
{
    static const struct step none = {.name = "none", .advice = "There is nothing to upgrade"};
    json_t *report = version_report_of_program(program), *next;

    json_object_set_new(report, "level", json_integer(reply_number(managers, "level")));
    json_object_set_new(report, "managers",
                        managers_of(program, json_object_get(managers, "managers")));
    json_object_set_new(report, "workers",
                        workers_of(program, json_object_get(workers, "workers")));
    next = find_next(report);
    json_object_set_new(report, "upToDate", json_boolean(!next));
    json_object_set_new(report, "next", next ? next : next_of(&none, json_array()));
    return report;
}
