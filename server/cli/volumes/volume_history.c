#include "server/cli/volumes/volume_history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/cli/volumes/volume_print.h"

struct state {
    double at;
    const char *worker;
    bool is_abandoned;
};

static int compare_states(const void *left, const void *right)
{
    const struct state *a = left, *b = right;

    return a->at != b->at ? (a->at < b->at ? -1 : 1) : strcmp(a->worker, b->worker);
}

static bool is_listed_as_abandoned(const json_t *kept, const json_t *time)
{
    const json_t *each;

    reply_each (each, kept, "abandonedTimes")
        if (json_equal(each, time))
            return true;
    return false;
}

/* Return the states of all workers, oldest first. The caller frees the result. */
static struct state *collect(const json_t *response, size_t *out_count)
{
    struct state *states = NULL;
    const json_t *kept, *time;
    size_t count = 0;

    reply_each (kept, response, "states")
        reply_each (time, kept, "times") {
            states = mem_grow(states, count, sizeof *states);
            states[count++] = (struct state){json_number_value(time), copy_worker(kept),
                                             is_listed_as_abandoned(kept, time)};
        }
    if (count > 1)
        qsort(states, count, sizeof *states, compare_states);
    *out_count = count;
    return states;
}

static void add_state(struct table *table, double at, const char *workers, bool is_abandoned)
{
    scope(text_free) char *text = state_text(at), *age = age_text(at);

    table_add(table, text);
    table_add(table, age);
    table_add(table, workers);
    table_add(table, is_abandoned ? "yes" : NULL);
}

static void print_states(const struct volume_ref *volume, const json_t *response)
{
    scope(table_free) struct table *table =
        table_new("STATE", "TAKEN", "KEPT ON", "ABANDONED", NULL);
    scope(text_free) char *restore = volume_command(volume, "restore");
    scope(buffer_fini) struct buffer workers = {0};
    bool is_abandoned = false, has_abandoned = false;
    size_t count;
    struct state *states = collect(response, &count);

    for (size_t i = 0; i < count; i++) {
        buffer_append_format(&workers, "%s%s", workers.len > 0 ? ", " : "", states[i].worker);
        is_abandoned |= states[i].is_abandoned; /* The worker that took it knows best. */
        if (i + 1 < count && states[i + 1].at == states[i].at)
            continue;
        add_state(table, states[i].at, buffer_text(&workers), is_abandoned);
        buffer_clear(&workers);
        has_abandoned |= is_abandoned;
        is_abandoned = false;
    }
    free(states);
    if (count == 0) {
        printf("No worker keeps an earlier state of %s.\n", volume->name);
        return;
    }
    table_print(table, stdout);
    if (has_abandoned)
        puts("An abandoned state has writes that a failover or a restore left behind.");
    printf("To return to one: %s --to STATE\n", restore);
}

static void print_volumes(const json_t *response)
{
    scope(table_free) struct table *table =
        table_new("VOLUME", "CLUSTER", "WORKER", "OLDEST (UTC)", "NEWEST (UTC)", "DELETED", NULL);
    const json_t *kept;

    reply_each (kept, response, "states") {
        const json_t *times = json_object_get(kept, "times");

        table_add(table, reply_text(kept, "name"));
        table_add(table, reply_text(kept, "cluster"));
        table_add(table, reply_text(kept, "worker"));
        table_add_time(table, json_number_value(json_array_get(times, 0)));
        table_add_time(table, json_number_value(json_array_get(times, json_array_size(times) - 1)));
        table_add(table, json_is_true(json_object_get(kept, "isDeleted")) ? "yes" : NULL);
    }
    table_print(table, stdout);
    if (json_object_get(response, "truncated"))
        puts("There are more: name a volume or a cluster.");
}

void volume_history_print(const struct volume_ref *volume, const json_t *response)
{
    if (volume->name)
        print_states(volume, response);
    else
        print_volumes(response);
}
