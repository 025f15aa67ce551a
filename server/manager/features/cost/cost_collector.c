#include "server/manager/features/cost/cost_collector.h"

#include <math.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "scheduler/view/seqmap.h"
#include "scheduler/view/textmap.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/render.h"
#include "server/base/hex.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/cost/usage_store.h"
#include "server/manager/remote/usage_internal.h"
#include "server/model/task/provider.h"
#include "server/model/task/quantity.h"

#define SERVICE_GROUP "service:"

enum {
    MINUTE_S = 60,
    WINDOW_S = 50 * MINUTE_S,
    INTERVALS_MAX = 6, /* Per sample; each is one message to all managers. */
    ENTRY_BYTES = 100, /* Maximum size of an entry, excluding its account string. */
    MESSAGE_BYTES_MAX = LIMIT_FRAME_BYTES - (64 << 10),
};

_Static_assert((WINDOW_S + 5 * MINUTE_S) * 1000 <= LIMIT_TASK_KEPT_MS,
               "the records of all tasks that ran in the window must still exist");

/* One period's samples of a task, in CPU units and MiB. */
struct samples {
    char id[2 * USAGES_ID_BYTES + 1];
    unsigned count;
    double cpu, memory; /* Sums. */
    double peak_cpu, peak_memory;
};

struct cost_collector {
    struct cost_collector_config config;
    struct textmap samples;  /* Keyed by task id. */
    uint32_t period_begin_s; /* Start of the period that the samples belong to. */
    /* Intervals that this collector has broadcast, which may not be in the store yet. */
    struct metric_sets sent;
};

static void free_values(struct textmap *map)
{
    for (size_t i = 0; i < map->cap; i++)
        if (map->slots[i].key)
            free(map->slots[i].value);
    textmap_fini(map);
    *map = (struct textmap){0};
}

/* ---- what tasks use */

struct sampling {
    struct usages_walk walk;
    struct textmap *samples;
};

static void add_sample(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                       const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                       const struct usages_rate *rate)
{
    struct textmap *all = ((struct sampling *)walk)->samples;
    double cpu = rate->cpu / 1000 * USAGE_STORE_UNITS, memory = (double)rate->memory / (1 << 20);
    char id[2 * USAGES_ID_BYTES + 1];
    struct samples *samples;

    (void)worker, (void)group;
    if (container)
        return;
    samples = textmap_get(all, hex_put(task->id.data, USAGES_ID_BYTES, id));
    if (!samples) {
        samples = mem_new(struct samples);
        memcpy(samples->id, id, sizeof id);
        textmap_add(all, samples->id, samples);
    }
    samples->peak_memory = fmax(samples->peak_memory, memory);
    if (walk->is_new)
        return;
    samples->peak_cpu = fmax(samples->peak_cpu, cpu);
    samples->cpu += cpu;
    samples->memory += memory;
    samples->count++;
}

/* ---- the intervals that are due */

struct interval {
    uint32_t from_s, to_s;
    bool has_samples;
    struct textmap sums; /* Keyed by account. */
};

struct sum {
    double task_s, measured_s, cpu, memory, gpu_s, used_cpu, used_memory, peak_cpu, peak_memory;
    char account[];
};

struct pass {
    struct cost_collector *collector;
    struct interval intervals[INTERVALS_MAX]; /* Newest first. */
    size_t count;
    struct seqmap clusters, workers; /* Cache of the records that were read. */
};

/* Mark the seconds of the window ending at `end_s` that are already recorded. */
static void find_done(struct cost_collector *collector, uint32_t end_s, bool out[WINDOW_S])
{
    const uint32_t begin_s = end_s - WINDOW_S;
    const struct metric_range range = {begin_s - MINUTE_S, end_s, 1, end_s};
    scope(metric_sets_fini) struct metric_sets recorded = {0};
    const struct metric_sets *both[] = {&recorded, &collector->sent};

    usage_store_recorded(metrics_usage_store(collector->config.metrics), &range, &recorded);
    metric_sets_clip(&collector->sent, range.from_s, UINT32_MAX);
    for (size_t i = 0; i < sizeof both / sizeof *both; i++)
        for (size_t n = 0; n < both[i]->count; n++) {
            const struct metric_set *set = &both[i]->items[n];

            for (uint32_t at_s = set->at_s; at_s < end_s && at_s - set->at_s < set->count; at_s++)
                if (at_s >= begin_s)
                    out[at_s - begin_s] = true;
        }
}

/* An interval stays within one minute, and so within one hour and day. The period that just ended
 * is its own interval, because the samples belong to it. */
static void find_intervals(struct pass *pass, uint32_t end_s, bool has_samples)
{
    const uint32_t begin_s = end_s - WINDOW_S;
    bool is_done[WINDOW_S] = {0};

    find_done(pass->collector, end_s, is_done);
    for (uint32_t to_s = end_s; to_s > begin_s && pass->count < INTERVALS_MAX;) {
        bool is_sampled = has_samples && to_s == end_s;
        uint32_t step_s = is_sampled ? pass->collector->config.period_s : MINUTE_S;
        uint32_t from_s = to_s - 1;

        if (!is_done[from_s - begin_s]) {
            while (from_s > begin_s && from_s % step_s != 0 && !is_done[from_s - 1 - begin_s])
                from_s--;
            pass->intervals[pass->count++] =
                (struct interval){.from_s = from_s, .to_s = to_s, .has_samples = is_sampled};
        }
        to_s = from_s;
    }
}

/* ---- what tasks reserve */

/* *out is valid until the pass ends, and NULL if the record is gone. The same holds for
 * find_cluster(). */
static int find_worker(struct pass *pass, struct txn *txn, uint64_t seq, State__Worker **out)
{
    int r = (*out = seqmap_get(&pass->workers, seq)) ? TABLE_ABSENT : table_worker(txn, seq, out);

    if (r == 0)
        seqmap_add(&pass->workers, seq, *out);
    return r < 0 ? err_up(r) : 0;
}

static int find_cluster(struct pass *pass, struct txn *txn, uint64_t seq, State__Cluster **out)
{
    int r = (*out = seqmap_get(&pass->clusters, seq)) ? TABLE_ABSENT : table_cluster(txn, seq, out);

    if (r == 0)
        seqmap_add(&pass->clusters, seq, *out);
    return r < 0 ? err_up(r) : 0;
}

/* A service's name is in its tasks' group, so it is still known after the service is deleted. */
static int print_account(struct pass *pass, struct txn *txn, const State__Task *task,
                         struct buffer *out)
{
    struct usage_account account = {.name = task->family};
    State__Cluster *cluster = NULL;
    State__Worker *worker = NULL;
    int r = find_cluster(pass, txn, task->cluster_seq, &cluster);

    if (r == 0)
        r = find_worker(pass, txn, task->worker_seq, &worker);
    if (r < 0)
        return err_up(r);
    account.is_service = task->service_seq != 0 && text_starts_with(task->group, SERVICE_GROUP);
    if (account.is_service)
        account.name = task->group + strlen(SERVICE_GROUP);
    account.cluster = cluster ? cluster->name : "";
    account.launch_type =
        protobuf_c_enum_descriptor_get_value(&ecs__launch_type__value__descriptor,
                                             (int)render_launch_type(task, worker))
            ->name;
    account.spot = worker && strcmp(worker->capacity_provider, PROVIDER_SPOT) == 0;
    account.zone = worker ? worker->zone : "";
    usage_account_print(&account, out);
    return 0;
}

static struct sum *sum_of(struct interval *interval, const char *account)
{
    struct sum *sum = textmap_get(&interval->sums, account);

    if (sum)
        return sum;
    sum = mem_zeroed(1, sizeof *sum + strlen(account) + 1);
    memcpy(sum->account, account, strlen(account) + 1);
    textmap_add(&interval->sums, sum->account, sum);
    return sum;
}

/* Each sample stands for one sampling interval, but in total for no more than the task has run. */
static void add_use(struct sum *sum, const struct samples *samples, double task_s,
                    uint32_t sample_s)
{
    double measured_s = fmin(task_s, (double)samples->count * sample_s);

    sum->peak_cpu = fmax(sum->peak_cpu, samples->peak_cpu);
    sum->peak_memory = fmax(sum->peak_memory, samples->peak_memory);
    if (samples->count == 0)
        return;
    sum->measured_s += measured_s;
    sum->used_cpu += samples->cpu / samples->count * measured_s;
    sum->used_memory += samples->memory / samples->count * measured_s;
}

static void add_task(const struct cost_collector *collector, struct interval *interval,
                     const char *account, const State__Task *task, uint64_t stopped_ms)
{
    double task_s = (fmin((double)stopped_ms, interval->to_s * 1000.0) -
                     fmax((double)task->created_ms, interval->from_s * 1000.0)) /
                    1000;
    const struct samples *samples;
    struct sum *sum;

    if (task_s <= 0)
        return;
    sum = sum_of(interval, account);
    sum->task_s += task_s;
    sum->cpu += task->cpu * task_s;
    sum->memory += task->memory * task_s;
    sum->gpu_s += quantity_of(task->resources, task->n_resources, "GPU") * task_s;
    samples = interval->has_samples ? textmap_get(&collector->samples, task->id) : NULL;
    if (samples)
        add_use(sum, samples, task_s, collector->config.sample_s);
}

static int each_task(void *context, struct txn *txn, const State__Task *task,
                     const State__TaskStatus *status)
{
    struct pass *pass = context;
    scope(buffer_fini) struct buffer account = {0};
    uint64_t stopped_ms =
        status->state == STATE__TASK_STATE__TASK_STOPPED ? status->stopped_ms : UINT64_MAX;
    int r;

    /* A task that is waiting for a worker reserves nothing. */
    if (task->worker_seq == 0 || stopped_ms / 1000 < pass->intervals[pass->count - 1].from_s)
        return WALK_CONTINUE;
    r = print_account(pass, txn, task, &account);
    for (size_t i = 0; r == 0 && i < pass->count; i++)
        add_task(pass->collector, &pass->intervals[i], buffer_text(&account), task, stopped_ms);
    return err_up(r);
}

/* ---- broadcasting */

/* Clamped, because a worker may report any value. */
static uint64_t amount(double value)
{
    return (uint64_t)llround(fmin(value, 1e15));
}

static uint32_t peak(double value)
{
    return (uint32_t)ceil(fmin(value, INT32_MAX));
}

/* The caller frees the result. */
static Metrics__LedgerEntry *entry_of(const struct sum *sum)
{
    Metrics__LedgerEntry *entry = (void *)message_new(&metrics__ledger_entry__descriptor);

    entry->account = mem_string(sum->account);
    SET(entry, task_ms, amount(sum->task_s * 1000));
    SET(entry, measured_ms, amount(sum->measured_s * 1000));
    SET(entry, cpu, amount(sum->cpu));
    SET(entry, memory, amount(sum->memory));
    SET(entry, gpu_ms, amount(sum->gpu_s * 1000));
    SET(entry, used_cpu, amount(sum->used_cpu));
    SET(entry, used_memory, amount(sum->used_memory));
    SET(entry, peak_cpu, peak(sum->peak_cpu));
    SET(entry, peak_memory, peak(sum->peak_memory));
    return entry;
}

static void broadcast_interval(struct cost_collector *collector, const struct interval *interval,
                               struct broadcast *out)
{
    Metrics__Ledger *message = (void *)message_new(&metrics__ledger__descriptor);
    size_t bytes = 0;

    SET(message, from_s, interval->from_s);
    SET(message, to_s, interval->to_s);
    message->entries = mem_new_array(Metrics__LedgerEntry *, interval->sums.count + 1);
    for (size_t i = 0; i < interval->sums.cap; i++) {
        const struct textmap_slot *slot = &interval->sums.slots[i];

        if (!slot->key)
            continue;
        bytes += strlen(slot->key) + ENTRY_BYTES;
        if (bytes > MESSAGE_BYTES_MAX)
            SET(message, is_partial, true);
        else
            message->entries[message->n_entries++] = entry_of(slot->value);
    }
    broadcast_add(out, USAGE_STORE_ACTION, &message->base, interval->to_s * UINT64_C(1000));
    metric_sets_add(
        &collector->sent,
        &(struct metric_set){.at_s = message->from_s, .count = message->to_s - message->from_s});
    message_free(&message->base);
}

static void free_records(struct seqmap *records)
{
    ProtobufCMessage *record;

    for (size_t at = 0; (record = seqmap_next(records, &at));)
        message_free(record);
    seqmap_fini(records);
}

static int broadcast_due(struct cost_collector *collector, uint32_t end_s, bool has_samples,
                         struct broadcast *out)
{
    struct pass pass = {.collector = collector};
    scope(txn_abort) struct txn *txn = NULL;
    int r;

    find_intervals(&pass, end_s, has_samples);
    if (pass.count == 0)
        return 0;
    r = read_stale(collector->config.env, &txn);
    if (r == 0)
        r = task_records_walk(txn, each_task, &pass);
    for (size_t i = 0; i < pass.count; i++) {
        if (r == 0)
            broadcast_interval(collector, &pass.intervals[i], out);
        free_values(&pass.intervals[i].sums);
    }
    free_records(&pass.clusters);
    free_records(&pass.workers);
    return err_up(r);
}

int cost_collector_sample(struct cost_collector *collector, uint32_t at_s, uint64_t now_ms,
                          struct broadcast *out)
{
    struct sampling sampling = {{.now_ms = now_ms, .each = add_sample}, &collector->samples};
    uint32_t end_s = at_s - at_s % collector->config.period_s;
    bool ends_period =
        end_s == at_s || (collector->period_begin_s != 0 && collector->period_begin_s != end_s);
    int r = 0;

    usages_walk(collector->config.usages, &sampling.walk);
    /* A manager that was away does not know what is recorded, and its tables may be stale. */
    if (metrics_are_caught_up(collector->config.metrics) && end_s > WINDOW_S + MINUTE_S)
        r = broadcast_due(collector, end_s, ends_period, out);
    if (ends_period)
        free_values(&collector->samples);
    collector->period_begin_s = end_s;
    return err_up(r);
}

/* ---- lifecycle */

struct cost_collector *cost_collector_new(const struct cost_collector_config *config)
{
    struct cost_collector *collector = mem_new(struct cost_collector);

    collector->config = *config;
    if (MINUTE_S % config->period_s != 0)
        collector->config.period_s = MINUTE_S;
    return collector;
}

void cost_collector_free(struct cost_collector *collector)
{
    if (!collector)
        return;
    free_values(&collector->samples);
    metric_sets_fini(&collector->sent);
    free(collector);
}
