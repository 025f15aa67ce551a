#include "server/manager/features/scaling/scheduled_actions.h"

#include <stdlib.h>
#include <string.h>

#include "scheduler/view/textmap.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/cron/schedule.h"
#include "server/cron/time_zone_file.h"
#include "server/system/log.h"

enum { SECOND_MS = 1000 };

/* Cache entry, by id, for the current version of an action: nothing is due before `next_ms`. */
struct known {
    uint64_t put_ms, done_ms, next_ms;
    char id[];
};

struct scheduled_actions {
    struct textmap known;
};

struct action_scan {
    struct textmap *previous, known;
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

/* Move the action's entry from the previous scan's map to this scan's. */
static struct known *remember(struct action_scan *action_scan, const State__ScheduledAction *action)
{
    struct known *known = textmap_get(action_scan->previous, action->id);

    if (known) {
        textmap_remove(action_scan->previous, known->id);
    } else {
        known = mem_zeroed(1, sizeof *known + strlen(action->id) + 1);
        memcpy(known->id, action->id, strlen(action->id) + 1);
    }
    textmap_add(&action_scan->known, known->id, known);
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

/* Return the latest scheduled time up to now for which the action has not run, or
 * SCHEDULE_NEVER. */
static int64_t due_s(const State__ScheduledAction *action, uint64_t now_ms, uint64_t *out_next_ms)
{
    scope(time_zone_free) struct time_zone *zone = time_zone_open(action->timezone);
    int64_t begin_s = (int64_t)((action->start_ms ? action->start_ms : action->put_ms) / SECOND_MS);
    int64_t after_s = later(action->put_ms, action->done_ms), until_s, last_s, next_s;
    struct schedule schedule;
    const char *error;

    *out_next_ms = UINT64_MAX;
    if (!zone || !schedule_parse(action->schedule, &schedule, &error)) {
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

static void add_due(struct action_scan *action_scan, const State__Scaling *scaling)
{
    for (size_t i = 0; i < scaling->n_scheduled_actions; i++) {
        const State__ScheduledAction *action = scaling->scheduled_actions[i];
        struct known *known = remember(action_scan, action);
        Command__RunScheduledAction *run;
        int64_t at_s;

        if (action_scan->now_ms < known->next_ms)
            continue;
        at_s = due_s(action, action_scan->now_ms, &known->next_ms);
        if (at_s == SCHEDULE_NEVER)
            continue;
        known->next_ms = 0; /* Keep checking until it has run. */
        run = mem_new(Command__RunScheduledAction);
        command__run_scheduled_action__init(run);
        run->service_seq = scaling->service_seq;
        run->id = mem_string(action->id);
        run->at_ms = (uint64_t)at_s * SECOND_MS;
        action_scan->due = mem_resize(action_scan->due, action_scan->count + 1,
                                      sizeof(Command__RunScheduledAction *));
        action_scan->due[action_scan->count++] = run;
    }
}

static int by_time(const void *a, const void *b)
{
    const Command__RunScheduledAction *one = *(Command__RunScheduledAction *const *)a;
    const Command__RunScheduledAction *other = *(Command__RunScheduledAction *const *)b;

    return (one->at_ms > other->at_ms) - (one->at_ms < other->at_ms);
}

int scheduled_actions_find_due(struct scheduled_actions *actions, struct env *env, uint64_t wall_ms,
                               Command__RunScheduledAction ***out, size_t *out_count)
{
    struct action_scan action_scan = {.previous = &actions->known, .now_ms = wall_ms};
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);
    scope(scan_fini) struct scan scan = scan_all(txn, &scaling_table);
    const State__Scaling *scaling;

    while (r == 0 && scan_next(&scan, &scaling))
        add_due(&action_scan, scaling);
    known_fini(&actions->known); /* The remaining entries are for deleted actions. */
    actions->known = action_scan.known;
    if (action_scan.count > 0)
        qsort(action_scan.due, action_scan.count, sizeof(Command__RunScheduledAction *), by_time);
    *out = action_scan.due;
    *out_count = action_scan.count;
    return err_up(r < 0 ? r : scan.error);
}
