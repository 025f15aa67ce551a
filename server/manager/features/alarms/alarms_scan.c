#include "server/manager/features/alarms/alarms_scan.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "scheduler/view/textmap.h"
#include "server/base/err.h"
#include "server/base/mem.h"

#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/cloudwatch/alarms/text.h"
#include "server/api/render.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/alarms/alarm_points.h"
#include "server/manager/features/metrics/metrics.h"

enum { MINUTE_MS = 60000 };

SCOPED(struct alarm_point *, free);

/* This version of an alarm has been evaluated for the periods before `until_ms`. */
struct known {
    uint64_t version, until_ms;
    char name[];
};

struct alarms_memory {
    struct textmap known;
};

struct alarm_pass {
    struct textmap *previous, known;
    uint64_t now_ms;
    State__Alarm **due;
    size_t due_count;
    Command__MoveAlarm **moves;
    size_t move_count;
};

static void known_fini(struct textmap *known)
{
    for (size_t i = 0; i < known->cap; i++)
        if (known->slots[i].key)
            free(known->slots[i].value);
    textmap_fini(known);
}

struct alarms_memory *alarms_memory_new(void)
{
    return mem_new(struct alarms_memory);
}

void alarms_memory_free(struct alarms_memory *memory)
{
    if (!memory)
        return;
    known_fini(&memory->known);
    free(memory);
}

/* ---- finding due alarms */

/* Move the alarm's entry from the previous scan's map to this scan's. */
static struct known *remember(struct alarm_pass *alarm_pass, const State__Alarm *alarm)
{
    struct known *known = textmap_get(alarm_pass->previous, alarm->name);

    if (known) {
        textmap_remove(alarm_pass->previous, known->name);
    } else {
        known = mem_zeroed(1, sizeof *known + strlen(alarm->name) + 1);
        memcpy(known->name, alarm->name, strlen(alarm->name) + 1);
    }
    textmap_add(&alarm_pass->known, known->name, known);
    if (known->version != alarm->version)
        known->until_ms = 0;
    known->version = alarm->version;
    return known;
}

static uint64_t end_of_periods(const struct alarm_plan *plan, uint64_t now_ms)
{
    uint64_t step_ms = plan->period_ms < MINUTE_MS ? plan->period_ms : MINUTE_MS;

    return now_ms - now_ms % step_ms;
}

static int add_due(struct alarm_pass *alarm_pass, struct txn *txn)
{
    scope(scan_fini) struct scan scan = scan_alarms(txn, false, "");
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm)) {
        const struct known *known = remember(alarm_pass, alarm);
        struct alarm_plan plan;

        if (!alarm->metric || !alarm_plan_read(alarm->metric, &plan) ||
            known->until_ms == end_of_periods(&plan, alarm_pass->now_ms))
            continue;
        alarm_pass->due =
            mem_resize(alarm_pass->due, alarm_pass->due_count + 1, sizeof *alarm_pass->due);
        alarm_pass->due[alarm_pass->due_count++] = scan_take(&scan);
    }
    return err_up(scan.error);
}

/* The transaction ends before metrics are read. */
static int find_due(struct alarm_pass *alarm_pass, struct env *env)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return r < 0 ? err_up(r) : err_up(add_due(alarm_pass, txn));
}

/* ---- evaluating */

static void add_move(struct alarm_pass *alarm_pass, const State__Alarm *alarm,
                     State__AlarmState state, const char *reason, const char *data)
{
    Command__MoveAlarm *move = mem_new(Command__MoveAlarm);

    command__move_alarm__init(move);
    move->name = mem_string(alarm->name);
    move->version = alarm->version;
    move->state = state;
    move->reason = mem_string(reason);
    move->reason_data = mem_string(data);
    alarm_pass->moves =
        mem_resize(alarm_pass->moves, alarm_pass->move_count + 1, sizeof(Command__MoveAlarm *));
    alarm_pass->moves[alarm_pass->move_count++] = move;
}

static void add_verdict(struct alarm_pass *alarm_pass, const State__Alarm *alarm,
                        const struct alarm_plan *plan, const struct alarm_point *points,
                        const struct alarm_verdict *verdict)
{
    scope(buffer_fini) struct buffer reason = {0}, data = {0};

    alarm_reason(alarm->metric, plan, points, verdict, &reason);
    alarm_reason_data(alarm->metric, plan, points, alarm_pass->now_ms, &data);
    add_move(alarm_pass, alarm, verdict->state, buffer_text(&reason), buffer_text(&data));
}

/* TreatMissingData does not apply, because the data may exist and breach the threshold. */
static void add_too_many_points(struct alarm_pass *alarm_pass, const State__Alarm *alarm)
{
    static const char reason[] =
        "The alarm cannot be evaluated: its expression needs too many points. Use fewer "
        "EvaluationPeriods, or fewer series.";

    if (strcmp(alarm->reason, reason) != 0)
        add_move(alarm_pass, alarm, STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA, reason, "");
}

static int evaluate_alarm(struct alarm_pass *alarm_pass, struct metrics *metrics,
                          const State__Alarm *alarm)
{
    struct known *known = textmap_get(&alarm_pass->known, alarm->name);
    scope(free) struct alarm_point *points = NULL;
    struct alarm_verdict verdict;
    struct alarm_plan plan;
    uint64_t until_ms;
    int r;

    alarm_plan_read(alarm->metric, &plan);
    until_ms = end_of_periods(&plan, alarm_pass->now_ms);
    r = alarm_points_read(metrics, alarm->metric, &plan, until_ms, &points);
    if (r < 0)
        return err_up(r);
    if (r == ALARM_POINTS_TOO_MANY) {
        known->until_ms = until_ms;
        add_too_many_points(alarm_pass, alarm);
        return 0;
    }
    alarm_evaluate(&plan.terms, points, plan.range, &verdict);
    if (verdict.keeps_state || verdict.state == alarm->state) {
        known->until_ms = points[0].is_present ? until_ms : 0;
        return 0;
    }
    r = alarm_points_count(metrics, alarm->metric, &plan, points);
    if (r == 0)
        add_verdict(alarm_pass, alarm, &plan, points, &verdict);
    return err_up(r);
}

int alarms_scan(struct alarms_memory *memory, struct env *env, struct metrics *metrics,
                uint64_t wall_ms, Command__MoveAlarm ***out, size_t *out_count)
{
    struct alarm_pass alarm_pass = {.previous = &memory->known, .now_ms = wall_ms};
    int r;

    *out = NULL;
    *out_count = 0;
    if (!metrics_are_caught_up(metrics))
        return ALARMS_SCAN_LATER;
    r = find_due(&alarm_pass, env);
    for (size_t i = 0; i < alarm_pass.due_count; i++) {
        if (r == 0)
            r = evaluate_alarm(&alarm_pass, metrics, alarm_pass.due[i]);
        state__alarm__free_unpacked(alarm_pass.due[i], NULL);
    }
    free(alarm_pass.due);
    known_fini(&memory->known); /* The remaining entries are for deleted alarms. */
    memory->known = alarm_pass.known;
    *out = alarm_pass.moves;
    *out_count = alarm_pass.move_count;
    return err_up(r);
}
