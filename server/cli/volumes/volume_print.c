#include "server/cli/volumes/volume_print.h"

#include <stdio.h>

#include "server/api/volumes/advice.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/cli/advice.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/system/clock.h"
#include "server/system/duration.h"

/* ---- words */

static const char *text_or(const json_t *object, const char *key, const char *fallback)
{
    const char *text = reply_text(object, key);

    return text ? text : fallback;
}

static double time_of(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

char *age_text(double at)
{
    scope(text_free) char *age = volume_age_text((int64_t)(at * 1000), (int64_t)clock_wall_ms());

    return at == 0 ? mem_string("never") : mem_format("%s ago", age);
}

char *state_text(double at)
{
    scope(buffer_fini) struct buffer text = {0};

    timestamp_print(at > 0 ? (int64_t)(at * 1000 + 0.5) : 0, &text);
    return mem_string(buffer_text(&text));
}

const char *copy_worker(const json_t *copy)
{
    return text_or(copy, "worker", "a former worker");
}

bool copy_may_be_used(const json_t *copy)
{
    return reply_has_text(copy, "state", "present") || reply_has_text(copy, "state", "claimed");
}

static void append_item(struct buffer *list, const char *item)
{
    buffer_append_format(list, "%s%s", list->len > 0 ? ", " : "", item);
}

/* Return what limits the value of a usable copy, or "". */
static const char *caveat_of(const json_t *copy)
{
    if (reply_has_text(copy, "workerState", "lost"))
        return " (which is lost)";
    if (reply_has_text(copy, "workerState", "deregistered"))
        return " (which is deregistered)";
    if (reply_has_text(copy, "workerState", "removed"))
        return " (which has left the cluster)";
    if (json_is_true(json_object_get(copy, "startedEmpty")))
        return " (where it started empty)";
    return reply_has_text(copy, "state", "claimed") ? " (which has not reported it yet)" : "";
}

char *volume_location(const json_t *volume)
{
    enum { NAMED_MAX = 5 };
    scope(buffer_fini) struct buffer workers = {0};
    long long usable = reply_number(volume, "usableCount"), named = 0;
    const json_t *copy;
    size_t i;

    json_array_foreach(json_object_get(volume, "copies"), i, copy)
    {
        if (!copy_may_be_used(copy) || named == NAMED_MAX)
            continue;
        append_item(&workers, copy_worker(copy));
        buffer_append_text(&workers, caveat_of(copy));
        named++;
    }
    if (usable == 0)
        return mem_string("No worker has a usable copy.");
    if (usable == 1)
        return mem_format("The whole copy is on %s.", buffer_text(&workers));
    return mem_format("%lld workers have a copy of their own: %s%s.", usable, buffer_text(&workers),
                      named < usable ? " and others" : "");
}

char *job_activity(const json_t *job)
{
    const char *source = text_or(job, "source", "a former worker");
    const char *target = text_or(job, "target", "a former worker");

    if (reply_has_text(job, "step", "listen"))
        return mem_format("preparing %s to receive it", target);
    if (json_object_get(job, "leaseSeconds"))
        return mem_format("waiting until its task on the lost worker has certainly ended, by its "
                          "lease of %lld s",
                          reply_number(job, "leaseSeconds"));
    if (reply_has_text(job, "step", "stop"))
        return mem_string("stopping the tasks that use it");
    if (reply_has_text(job, "step", "finish"))
        return mem_string("copying what has changed since");
    if (reply_has_text(job, "step", "install"))
        return mem_format("switching to the new copy on %s", target);
    if (reply_has_text(job, "kind", "backup"))
        return mem_format("backing it up from %s", source);
    if (reply_has_text(job, "kind", "restore"))
        return mem_format("fetching the snapshot to %s", target);
    return mem_format("copying it from %s to %s while its tasks run", source, target);
}

/* ---- cells */

static void add_owned(struct table *table, char *text)
{
    table_add(table, text);
    free(text);
}

static void add_size(struct table *table, const json_t *copy)
{
    if (json_object_get(copy, "sizeBytes") && !reply_has_text(copy, "state", "missing"))
        add_owned(table, reply_size((uint64_t)reply_number(copy, "sizeBytes")));
    else
        table_add(table, NULL);
}

/* Add the oldest user and its start. */
static void add_user(struct table *table, const json_t *copy)
{
    const json_t *user = json_array_get(json_object_get(copy, "users"), 0);
    const char *name = text_or(user, "service", reply_text(user, "task"));
    long long others = reply_number(copy, "userCount") - 1;

    add_owned(table, name && others > 0 ? mem_format("%s +%lld", name, others)
                                        : mem_string(name ? name : ""));
    table_add_time(table, time_of(user, "since"));
}

static void add_held(struct table *table, const json_t *copy)
{
    scope(buffer_fini) struct buffer names = {0};
    const json_t *name;
    size_t i;

    json_array_foreach(json_object_get(copy, "heldServices"), i, name)
    {
        append_item(&names, json_is_string(name) ? json_string_value(name) : "");
    }
    table_add(table, buffer_text(&names));
}

/* Trouble is in capitals. */
static void add_state(struct table *table, const json_t *copy, const json_t *job)
{
    scope(buffer_fini) struct buffer words = {0};
    bool is_usable = copy_may_be_used(copy);

    if (!copy)
        append_item(&words, "no copy");
    else if (reply_has_text(copy, "state", "missing"))
        append_item(&words, "MISSING");
    else if (reply_has_text(copy, "workerState", "no-pool"))
        append_item(&words, "NO POOL");
    else if (reply_text(copy, "problem"))
        append_item(&words, "REMOVAL FAILED");
    else if (is_usable && json_is_true(json_object_get(copy, "startedEmpty")))
        append_item(&words, "STARTED EMPTY");
    else if (!is_usable || reply_has_text(copy, "workerState", "connected") ||
             reply_text(copy, "poolDirectory"))
        append_item(&words, text_or(copy, "state", "unknown"));
    if (reply_has_text(copy, "workerState", "lost"))
        append_item(&words, is_usable ? "WORKER LOST" : "worker lost");
    if (reply_has_text(copy, "workerState", "deregistered"))
        append_item(&words, is_usable ? "WORKER DEREGISTERED" : "worker deregistered");
    if (reply_has_text(copy, "workerState", "removed"))
        append_item(&words, is_usable ? "WORKER REMOVED" : "worker removed");
    if (job)
        buffer_append_format(&words, ", %s in progress", text_or(job, "kind", "job"));
    table_add(table, buffer_text(&words));
}

static void add_backup(struct table *table, const json_t *volume)
{
    scope(text_free) char *age = age_text(time_of(volume, "backedUpAt"));

    add_owned(table,
              mem_format("%s%s", age, reply_text(volume, "backupProblem") ? ", FAILED" : ""));
}

/* Return "" for a volume that needs no standby copy. The caller frees the result. */
static char *standby_text(const json_t *volume)
{
    const json_t *copy = json_object_get(volume, "standbyCopy");
    scope(text_free) char *age = age_text(time_of(copy, "currentAt"));
    scope(text_free) char *sent = reply_size((uint64_t)reply_number(volume, "standbySentBytes"));

    if (reply_has_text(volume, "standby", "starting") &&
        json_object_get(volume, "standbySentBytes"))
        return mem_format("starting, %s sent", sent);
    if (copy)
        return mem_format("%s, %s%s", copy_worker(copy), age,
                          reply_has_text(volume, "standby", "current") ? "" : ", BEHIND");
    return mem_string(reply_has_text(volume, "standby", "none") ? "NONE"
                                                                : text_or(volume, "standby", ""));
}

/* ---- list */

static void add_row(struct table *table, const json_t *volume, size_t copy_index)
{
    const json_t *copy = json_array_get(json_object_get(volume, "copies"), copy_index);

    table_add(table, reply_text(volume, "name"));
    table_add(table, reply_text(volume, "cluster"));
    table_add(table, reply_text(copy, "worker"));
    add_size(table, copy);
    add_user(table, copy);
    add_owned(table, standby_text(volume));
    add_backup(table, volume);
    add_state(table, copy, copy_index == 0 ? json_object_get(volume, "job") : NULL);
}

static void print_footnotes(const json_t *volume)
{
    const char *name = text_or(volume, "name", "");
    scope(text_free) char *argument = volume_argument(name, text_or(volume, "cluster", ""));
    size_t shown = json_array_size(json_object_get(volume, "copies"));

    if (reply_number(volume, "copyCount") > (long long)shown)
        printf("%s has %lld copies in all.\n", name, reply_number(volume, "copyCount"));
    if (json_array_size(json_object_get(volume, "troubles")) > 0)
        advice_print(stdout, "%s needs attention: `cais volumes show %s`\n", name, argument);
}

void volumes_print(const json_t *volumes)
{
    scope(table_free) struct table *table =
        table_new("VOLUME", "CLUSTER", "WORKER", "SIZE", "USED BY", "SINCE (UTC)", "STANDBY",
                  "BACKUP", "STATE", NULL);
    const json_t *volume;
    size_t i;

    json_array_foreach(volumes, i, volume)
    {
        size_t count = json_array_size(json_object_get(volume, "copies"));

        for (size_t j = 0; j < count || j == 0; j++)
            add_row(table, volume, j);
    }
    table_print(table, stdout);
    json_array_foreach(volumes, i, volume)
    {
        print_footnotes(volume);
    }
}

/* ---- show */

/* Print a line, unless `text` is NULL or empty. */
static void print_fact(const char *label, const char *text)
{
    if (!text || !*text)
        return;
    printf("%-12s", label);
    reply_print_text(text);
    putchar('\n');
}

static void print_owned_fact(const char *label, char *text)
{
    print_fact(label, text);
    free(text);
}

static void print_plan(const json_t *plan)
{
    long long every = reply_number(plan, "everySeconds"), keep = reply_number(plan, "keep");
    char text[DURATION_TEXT];

    print_fact("repository", reply_text(plan, "repository"));
    print_fact("secret", reply_text(plan, "secret"));
    print_owned_fact("schedule", every > 0 ? mem_format("every %s", duration_text(every, text))
                                           : mem_string("none"));
    print_owned_fact("keeps", keep > 0 ? mem_format("the newest %lld snapshots", keep)
                                       : mem_string("all snapshots"));
    print_fact("before", reply_text(plan, "before"));
    print_fact("after", reply_text(plan, "after"));
    print_fact("container", reply_text(plan, "container"));
}

static void print_jobs(const json_t *job, const json_t *last)
{
    scope(text_free) char *started = age_text(time_of(job, "startedAt"));
    scope(text_free) char *ended = age_text(time_of(last, "endedAt"));
    scope(text_free) char *activity = job_activity(job);
    const char *problem = reply_text(last, "problem");

    if (job)
        print_owned_fact("job", mem_format("%s, started %s: %s", text_or(job, "kind", "job"),
                                           started, activity));
    if (last)
        print_owned_fact("last job", mem_format("%s, %s %s%s%s", text_or(last, "kind", "job"),
                                                problem ? "FAILED" : "succeeded", ended,
                                                problem ? ": " : "", problem ? problem : ""));
}

static void print_copies(const json_t *copies)
{
    scope(table_free) struct table *table = table_new("WORKER", "ZONE", "SIZE", "KNOWN SINCE (UTC)",
                                                      "LAST SERVICE", "HOLDS", "STATE", NULL);
    const json_t *copy;
    size_t i;

    json_array_foreach(copies, i, copy)
    {
        table_add(table, reply_text(copy, "worker"));
        table_add(table, reply_text(copy, "zone"));
        add_size(table, copy);
        table_add_time(table, time_of(copy, "createdAt"));
        table_add(table, reply_text(copy, "lastService"));
        add_held(table, copy);
        add_state(table, copy, NULL);
    }
    putchar('\n');
    table_print(table, stdout);
}

static void print_users(const json_t *copies)
{
    scope(table_free) struct table *table =
        table_new("TASK", "SERVICE", "WORKER", "SINCE (UTC)", "ACCESS", NULL);
    const json_t *copy, *user;
    size_t i, j, count = 0;

    json_array_foreach(copies, i, copy)
    {
        json_array_foreach(json_object_get(copy, "users"), j, user)
        {
            table_add(table, reply_text(user, "task"));
            table_add(table, reply_text(user, "service"));
            table_add(table, text_or(user, "worker", reply_text(copy, "worker")));
            table_add_time(table, time_of(user, "since"));
            table_add(table, json_is_true(json_object_get(user, "readOnly")) ? "read" : "write");
            count++;
        }
    }
    if (count == 0)
        return;
    putchar('\n');
    table_print(table, stdout);
}

static void print_paragraphs(const json_t *texts)
{
    const json_t *text;
    size_t i;

    json_array_foreach(texts, i, text)
    {
        putchar('\n');
        reply_print_message(json_is_string(text) ? json_string_value(text) : "");
        putchar('\n');
    }
}

void volume_print(const json_t *volume)
{
    const json_t *copies = json_object_get(volume, "copies");
    const char *snapshot = reply_text(volume, "backupSnapshot");
    scope(text_free) char *age = age_text(time_of(volume, "backedUpAt"));

    print_fact("volume", reply_text(volume, "name"));
    print_fact("cluster", reply_text(volume, "cluster"));
    print_owned_fact("standby", standby_text(volume));
    print_owned_fact("backup",
                     snapshot ? mem_format("%s, snapshot %s", age, snapshot) : mem_string(age));
    if (json_object_get(volume, "backupPlan"))
        print_plan(json_object_get(volume, "backupPlan"));
    print_jobs(json_object_get(volume, "job"), json_object_get(volume, "lastJob"));
    if (json_array_size(copies) > 0)
        print_copies(copies);
    else
        printf("\nNo worker has a copy.\n");
    if (reply_number(volume, "copyCount") > (long long)json_array_size(copies))
        printf("It has %lld copies in all.\n", reply_number(volume, "copyCount"));
    print_users(copies);
    print_paragraphs(json_object_get(volume, "troubles"));
    print_paragraphs(json_object_get(volume, "hints"));
}
