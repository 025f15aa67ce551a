#include "server/manager/controllers/scheduled_actions.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/schedule/schedule.h"
#include "proto/schedule/time_zone_file.h"
#include "scheduler/view/textmap.h"
#include "server/api/autoscaling/tables.h"
#include "server/api/render.h"
#include "server/base/log.h"
#include "server/manager/core/visibility.h"

enum { SECOND_MS = 1000 };

/* An action in its present form, by its id: nothing is to be done before next_ms. */
struct known {
    uint64_t put_ms, done_ms, next_ms;
    char id[];
};

struct scheduled_actions {
    struct textmap known;
};

struct look {
    struct textmap *before, known;
    uint64_t now_ms;
    Command__RunScheduledAction **due;
    size_t count;
};

static void known_fini(struct textmap *known)
{
    for (size_t i = 0; i < known->cap; i++)
        if (known->slots[i].key)
            free(known->slots[i].value);
    textmap_fini(known);
}

struct scheduled_actions *scheduled_actions_new(void)
{
    return mem_new(struct scheduled_actions);
}

void scheduled_actions_free(struct scheduled_actions *actions)
{
    if (!actions)
        return;
    known_fini(&actions->known);
    free(actions);
}

/* What was worked out before moves from the last look's map to this one's. */
static struct known *remember(struct look *look, const State__ScheduledAction *action)
{
    struct known *known = textmap_get(look->before, action->id);

    if (known) {
        textmap_remove(look->before, known->id);
    } else {
        known = mem_zeroed(1, sizeof *known + strlen(action->id) + 1);
        memcpy(known->id, action->id, strlen(action->id) + 1);
    }
    textmap_add(&look->known, known->id, known);
    if (known->put_ms != action->put_ms || known->done_ms != action->done_ms)
        known->next_ms = 0;
    known->put_ms = action->put_ms;
    known->done_ms = action->done_ms;
    return known;
}

static int64_t later(uint64_t a_ms, uint64_t b_ms)
{
    return (int64_t)((a_ms > b_ms ? a_ms : b_ms) / SECOND_MS);
}

/* The last time until now for which the action was not carried out yet, or SCHEDULE_NEVER. */
static int64_t due_s(const State__ScheduledAction *action, uint64_t now_ms, uint64_t *out_next_ms)
{
    scope(time_zone_free) struct time_zone *zone = time_zone_open(action->timezone);
    int64_t begin_s = (int64_t)((action->start_ms ? action->start_ms : action->put_ms) / SECOND_MS);
    int64_t after_s = later(action->put_ms, action->done_ms), until_s, last_s, next_s;
    struct schedule schedule;
    const char *why;

    *out_next_ms = UINT64_MAX;
    if (!zone || !schedule_parse(action->schedule, &schedule, &why)) {
        log_warning("schedule.unknown action=\"%s\" schedule=\"%s\" time_zone=\"%s\"", action->name,
                    action->schedule, action->timezone);
        return SCHEDULE_NEVER;
    }
    if (action->start_ms && after_s < begin_s)
        after_s = begin_s - 1;
    until_s = (int64_t)((action->end_ms && action->end_ms < now_ms ? action->end_ms : now_ms) /
                        SECOND_MS);
    last_s = schedule_last(&schedule, zone, begin_s, after_s, until_s);
    next_s = schedule_next(&schedule, zone, begin_s, later(now_ms, 0));
    if (next_s != SCHEDULE_NEVER)
        *out_next_ms = (uint64_t)next_s * SECOND_MS;
    return last_s;
}

static int add_due(void *context, const State__Scaling *scaling)
{
    struct look *look = context;

    for (size_t i = 0; i < scaling->n_scheduled_actions; i++) {
        const State__ScheduledAction *action = scaling->scheduled_actions[i];
        struct known *known = remember(look, action);
        Command__RunScheduledAction *run;
        int64_t at_s;

        if (look->now_ms < known->next_ms)
            continue;
        at_s = due_s(action, look->now_ms, &known->next_ms);
        if (at_s == SCHEDULE_NEVER)
            continue;
        known->next_ms = 0; /* Until it is done. */
        run = mem_new(Command__RunScheduledAction);
        command__run_scheduled_action__init(run);
        run->service_seq = scaling->service_seq;
        run->id = mem_string(action->id);
        run->at_ms = (uint64_t)at_s * SECOND_MS;
        look->due = mem_resize(look->due, look->count + 1, sizeof(Command__RunScheduledAction *));
        look->due[look->count++] = run;
    }
    return WALK_ON;
}

static int by_time(const void *a, const void *b)
{
    const Command__RunScheduledAction *one = *(Command__RunScheduledAction *const *)a;
    const Command__RunScheduledAction *other = *(Command__RunScheduledAction *const *)b;

    return (one->at_ms > other->at_ms) - (one->at_ms < other->at_ms);
}

int scheduled_actions_look(struct scheduled_actions *actions, struct env *env, uint64_t wall_ms,
                           Command__RunScheduledAction ***out, size_t *out_count)
{
    struct look look = {.before = &actions->known, .now_ms = wall_ms};
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_scalings(txn, 0, add_due, &look);
    known_fini(&actions->known); /* What is left there has gone. */
    actions->known = look.known;
    if (look.count > 0)
        qsort(look.due, look.count, sizeof(Command__RunScheduledAction *), by_time);
    *out = look.due;
    *out_count = look.count;
    return r < 0 ? err_up(r) : 0;
}
