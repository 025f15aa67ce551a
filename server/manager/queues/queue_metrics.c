#include "server/manager/queues/queue_metrics.h"

#include <inttypes.h>

#include "server/api/sqs/tables.h"
#include "server/manager/core/visibility.h"
#include "server/manager/prometheus/exposition.h"

/* The lines of one metric have to stand together, so each has a buffer. */
enum family { MESSAGES, BYTES, LIMIT, AGE, TOTAL, FAMILIES };

static const struct {
    const char *name, *type, *help;
} families[FAMILIES] = {
    [MESSAGES] = {"cais_queue_messages", "gauge", "Messages in a queue, by their state."},
    [BYTES] = {"cais_queue_bytes", "gauge", "What a queue's messages count towards its limit."},
    [LIMIT] = {"cais_queue_limit_bytes", "gauge", "A queue refuses messages beyond this."},
    [AGE] = {"cais_queue_oldest_seconds", "gauge", "For how long a queue has its oldest message."},
    [TOTAL] = {"cais_queue_messages_total", "counter", "Messages of a queue, by what was done."},
};

struct printing {
    struct txn *txn;
    uint64_t wall_ms;
    struct buffer lines[FAMILIES];
};

/* A queue's name needs no escape. label: a second one, behind a comma, or "". */
static void add(struct printing *printing, enum family family, const State__Queue *queue,
                const char *label, uint64_t value)
{
    buffer_append_format(&printing->lines[family], "%s{queue=\"%s\"%s} %" PRIu64 "\n",
                         families[family].name, queue->name, label, value);
}

static int add_queue(void *context, const State__Queue *queue)
{
    struct printing *printing = context;
    scope(queue_count_record_free) State__QueueCount *count = NULL;
    uint64_t oldest_ms = 0;
    int r = table_queue_count(printing->txn, queue->seq, &count);

    if (r == 0)
        r = table_queue_oldest(printing->txn, queue->seq, &oldest_ms);
    if (r < 0)
        return err_up(r);
    add(printing, MESSAGES, queue, ",state=\"visible\"", count->visible);
    add(printing, MESSAGES, queue, ",state=\"in_flight\"", count->in_flight);
    add(printing, MESSAGES, queue, ",state=\"delayed\"", count->delayed);
    add(printing, BYTES, queue, "", count->bytes);
    add(printing, LIMIT, queue, "", queue_capacity(queue));
    add(printing, AGE, queue, "",
        oldest_ms && oldest_ms < printing->wall_ms ? (printing->wall_ms - oldest_ms) / 1000 : 0);
    add(printing, TOTAL, queue, ",event=\"sent\"", count->sent);
    add(printing, TOTAL, queue, ",event=\"received\"", count->received);
    add(printing, TOTAL, queue, ",event=\"deleted\"", count->deleted);
    add(printing, TOTAL, queue, ",event=\"expired\"", count->expired);
    add(printing, TOTAL, queue, ",event=\"dead_lettered\"", count->dead_lettered);
    return WALK_ON;
}

static void print_all(const struct printing *printing, const State__QueueCount *all,
                      struct buffer *out)
{
    for (size_t i = 0; i < FAMILIES && printing->lines[i].len > 0; i++) {
        buffer_append_format(out, "# HELP %s %s\n# TYPE %s %s\n", families[i].name,
                             families[i].help, families[i].name, families[i].type);
        buffer_append(out, printing->lines[i].base, printing->lines[i].len);
    }
    exposition_gauge(out, "cais_queues_bytes", "What all messages count towards the limit.",
                     all->bytes);
    exposition_gauge(out, "cais_queues_limit_bytes", "All queues refuse messages beyond this.",
                     QUEUES_BYTES);
    exposition_counter(out, "cais_queues_undelivered_total",
                       "Messages of topics that a subscribed queue did not take.",
                       all->undelivered);
}

int queue_metrics_print(struct env *env, uint64_t wall_ms, struct buffer *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(queue_count_record_free) State__QueueCount *all = NULL;
    struct printing printing = {.wall_ms = wall_ms};
    int r = read_stale(env, &txn);

    printing.txn = txn;
    if (r == 0)
        r = table_queue_count(txn, QUEUES_ALL, &all);
    if (r == 0)
        r = table_queues(txn, "", "", add_queue, &printing);
    if (r == 0)
        print_all(&printing, all, out);
    for (size_t i = 0; i < FAMILIES; i++)
        buffer_fini(&printing.lines[i]);
    return err_up(r);
}
