#include "server/services/sqs/manager/component.h"

#include <inttypes.h>
#include <stdlib.h>

#include "server/api/state/apply.h"
#include "server/base/mem.h"
#include "server/consensus/core/polls.h"
#include "server/consensus/core/turn.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/metrics/measure.h"
#include "server/services/sqs/api/tables.h"
#include "server/services/sqs/manager/measure_queues.h"
#include "server/services/sqs/manager/queue_metrics.h"
#include "server/system/log.h"

enum { QUIET_MS = 10000 };

struct sqs_state {
    uint64_t quiet_until_ms; /* queue.undelivered is not logged again before this time. */
};

static char *start_queues(struct component_start *start)
{
    start->state = mem_new(struct sqs_state);
    return NULL;
}

/* ---- conditions detected by apply */

static int log_filling(const struct turn *turn, uint64_t queue_seq)
{
    scope(queue_count_record_free) State__QueueCount *count = NULL;
    scope(queue_record_free) State__Queue *queue = NULL;
    int r = table_get_or_new(turn->txn, &queue_count_table, key_number(queue_seq), &count);

    if (r == 0)
        r = table_get(turn->txn, &queue_table, key_text(count->name), &queue);
    if (r < 0)
        return err_up(r);
    log_warning("queue.filling queue=%s bytes=%" PRIu64 " limit=%" PRIu64
                " help=\"at the limit sends are refused: consume or purge messages\"",
                queue ? queue->name : "*", count->bytes,
                queue ? queue_capacity(queue) : QUEUES_BYTES);
    return 0;
}

static int log_undelivered(struct sqs_state *state, const struct turn *turn)
{
    scope(queue_count_record_free) State__QueueCount *all = NULL;
    int r;

    if (turn->now_ms < state->quiet_until_ms)
        return 0;
    r = table_get_or_new(turn->txn, &queue_count_table, key_number(QUEUES_ALL), &all);
    if (r < 0)
        return err_up(r);
    state->quiet_until_ms = turn->now_ms + QUIET_MS;
    log_warning("queue.undelivered total=%" PRIu64 " error=\"%s\"", all->undelivered,
                all->undelivered_why);
    return 0;
}

static int log_change(void *state, const struct turn *turn, const struct change *change)
{
    if (change->kind == CHANGE_QUEUE_FILLING)
        return err_up(log_filling(turn, change->seq));
    return change->kind == CHANGE_QUEUE_UNDELIVERED ? err_up(log_undelivered(state, turn)) : 0;
}

/* ---- metrics */

static int print_queues(const struct api_config *config, const void *state, struct buffer *out)
{
    (void)state;
    return err_up(queue_metrics_print(config->env, core_loop_wall_ms(), out));
}

static int measure(const struct measurement *measurement, void **queues)
{
    if (!*queues)
        *queues = measured_queues_new();
    return err_up(measure_queues(*queues, measurement->env, measurement->from_ms,
                                 measurement->to_ms, measurement->points));
}

static void forget(void *queues)
{
    measured_queues_free(queues);
}

static void count_empty_receives(const struct measurement *measurement)
{
    struct empty_receives receives;

    polls_take_empty(measurement->core, &receives);
    measure_empty_receives(&receives, measurement->from_ms, measurement->points);
    empty_receives_fini(&receives);
}

const struct component sqs_component = {
    .start = start_queues,
    .free = free,
    .print_metrics = print_queues,
    .measure = measure,
    .forget = forget,
    .measure_local = count_empty_receives,
    .log_change = log_change,
};
