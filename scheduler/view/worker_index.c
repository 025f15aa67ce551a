#include "scheduler/view/worker_index.h"

#include <stdlib.h>
#include <string.h>

#include "scheduler/view/view_internal.h"
#include "scheduler/view/worker_class.h"
#include "server/base/mem.h"

/* If more workers than this percentage have to move, sorting is cheaper. */
#define SORT_PERCENT 4u

static uint64_t pack_key(int64_t high, int64_t low)
{
    uint64_t max = UINT32_MAX;

    return (high < 0               ? 0
            : (uint64_t)high > max ? max
                                   : (uint64_t)high)
               << 32 |
           (low < 0               ? 0
            : (uint64_t)low > max ? max
                                  : (uint64_t)low);
}

static uint64_t key_of(const struct worker *worker, enum worker_order order)
{
    if (!worker->active || !worker->connected)
        return UINT64_MAX;
    switch (order) {
    case WORKERS_BY_CPU:
        return pack_key(worker_cpu_left(worker), worker_memory_left(worker));
    case WORKERS_BY_MEMORY:
        return pack_key(worker_memory_left(worker), worker_cpu_left(worker));
    case WORKERS_BY_TASKS:
    default:
        return worker_load(worker);
    }
}

static int compare(const struct rank *a, const struct rank *b)
{
    if (a->key != b->key)
        return a->key < b->key ? -1 : 1;
    return (a->seq > b->seq) - (a->seq < b->seq);
}

static int by_rank(const void *left, const void *right)
{
    return compare(left, right);
}

/* Return the position of the first worker that is not before this key and seq. */
static size_t position(const struct worker_index *worker_index, enum worker_order order,
                       uint64_t key, uint64_t seq)
{
    const struct rank *ranks = worker_index->ranks[order];
    const struct rank wanted = {.key = key, .seq = seq};
    size_t low = 0, high = worker_index->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (compare(&ranks[middle], &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- adding and removing */

static struct worker_index *worker_index_of(const struct worker *worker)
{
    return worker->cluster->worker_indexes[worker->class->zone];
}

static struct worker_index *worker_index_at(struct cluster *cluster, uint32_t zone)
{
    if (zone >= cluster->worker_index_count) {
        cluster->worker_indexes =
            mem_resize(cluster->worker_indexes, zone + 1, sizeof(struct worker_index *));
        while (cluster->worker_index_count <= zone)
            cluster->worker_indexes[cluster->worker_index_count++] = NULL;
    }
    if (!cluster->worker_indexes[zone]) {
        cluster->worker_indexes[zone] = mem_new(struct worker_index);
        list_init(&cluster->worker_indexes[zone]->touched);
    }
    return cluster->worker_indexes[zone];
}

void worker_index_free(struct worker_index *worker_index)
{
    if (!worker_index)
        return;
    for (enum worker_order order = 0; order < WORKER_ORDERS; order++)
        free(worker_index->ranks[order]);
    free(worker_index);
}

static void reserve(struct worker_index *worker_index)
{
    if (worker_index->count < worker_index->cap)
        return;
    worker_index->cap = worker_index->cap ? worker_index->cap * 2 : 8;
    for (enum worker_order order = 0; order < WORKER_ORDERS; order++)
        if (worker_index->ranks[order] || order == WORKERS_BY_TASKS)
            worker_index->ranks[order] =
                mem_resize(worker_index->ranks[order], worker_index->cap, sizeof(struct rank));
}

void worker_index_add(struct worker *worker)
{
    struct worker_index *worker_index = worker_index_at(worker->cluster, worker->class->zone);

    reserve(worker_index);
    for (enum worker_order order = 0; order < WORKER_ORDERS; order++) {
        struct rank *ranks = worker_index->ranks[order];
        uint64_t key = key_of(worker, order);
        size_t at;

        if (!ranks)
            continue;
        at = position(worker_index, order, key, worker->seq);
        memmove(ranks + at + 1, ranks + at, (worker_index->count - at) * sizeof *ranks);
        ranks[at] = (struct rank){key, worker->seq, worker};
        worker->rank_keys[order] = key;
    }
    worker->load_counted = worker_load(worker);
    worker_index->tasks += worker->load_counted;
    worker_index->count++;
}

void worker_index_remove(struct worker *worker)
{
    struct worker_index *worker_index = worker_index_of(worker);

    for (enum worker_order order = 0; order < WORKER_ORDERS; order++) {
        struct rank *ranks = worker_index->ranks[order];
        size_t at;

        if (!ranks)
            continue;
        at = position(worker_index, order, worker->rank_keys[order], worker->seq);
        memmove(ranks + at, ranks + at + 1, (worker_index->count - at - 1) * sizeof *ranks);
    }
    if (!list_is_empty(&worker->touched)) {
        list_remove(&worker->touched);
        worker_index->touched_count--;
    }
    worker_index->tasks -= worker->load_counted;
    worker_index->count--;
}

void worker_index_touch(struct worker *worker)
{
    struct worker_index *worker_index;

    if (!worker->cluster || !list_is_empty(&worker->touched))
        return;
    worker_index = worker_index_of(worker);
    list_append(&worker_index->touched, &worker->touched);
    worker_index->touched_count++;
}

/* ---- re-sorting */

/* Move a worker to its new position; shifts only what is between. */
static void move(struct worker_index *worker_index, enum worker_order order, struct worker *worker)
{
    struct rank *ranks = worker_index->ranks[order];
    uint64_t key = key_of(worker, order);
    size_t from, to;

    if (!ranks || key == worker->rank_keys[order])
        return;
    from = position(worker_index, order, worker->rank_keys[order], worker->seq);
    to = position(worker_index, order, key, worker->seq);
    if (to > from) {
        to--;
        memmove(ranks + from, ranks + from + 1, (to - from) * sizeof *ranks);
    } else {
        memmove(ranks + to + 1, ranks + to, (from - to) * sizeof *ranks);
    }
    ranks[to] = (struct rank){key, worker->seq, worker};
    worker->rank_keys[order] = key;
}

static bool is_sorted(const struct rank *ranks, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (compare(&ranks[i - 1], &ranks[i]) > 0)
            return false;
    return true;
}

/* Workers whose keys are unchanged are still in order, so only the others are sorted and merged in.
 * Mostly they have all changed alike, and need no sorting either. */
static void sort(struct worker_index *worker_index, enum worker_order order)
{
    struct rank *ranks = worker_index->ranks[order], *moved;
    size_t kept_count = 0, moved_count = 0;

    if (!ranks)
        return;
    moved = mem_resize(NULL, worker_index->count, sizeof *moved);
    for (size_t i = 0; i < worker_index->count; i++) {
        struct rank rank = ranks[i];

        if (i + WORKER_PREFETCH_DISTANCE < worker_index->count)
            worker_prefetch(ranks[i + WORKER_PREFETCH_DISTANCE].worker);
        rank.key = rank.worker->rank_keys[order] = key_of(rank.worker, order);
        if (rank.key == ranks[i].key)
            ranks[kept_count++] = rank;
        else
            moved[moved_count++] = rank;
    }
    if (!is_sorted(moved, moved_count))
        qsort(moved, moved_count, sizeof *moved, by_rank);
    for (size_t at = worker_index->count; moved_count > 0;) {
        bool kept_is_last =
            kept_count > 0 && compare(&ranks[kept_count - 1], &moved[moved_count - 1]) > 0;

        ranks[--at] = kept_is_last ? ranks[--kept_count] : moved[--moved_count];
    }
    free(moved);
}

static void count(struct worker_index *worker_index, struct worker *worker)
{
    worker_index->tasks += worker_load(worker) - worker->load_counted;
    worker->load_counted = worker_load(worker);
}

/* Sort all orders. When many workers have changed, a sequential scan is faster than following the
 * list. */
static void refresh_all(struct worker_index *worker_index)
{
    const struct rank *ranks = worker_index->ranks[WORKERS_BY_TASKS];

    for (enum worker_order order = 0; order < WORKER_ORDERS; order++)
        sort(worker_index, order);
    for (size_t i = 0; i < worker_index->count; i++) {
        if (i + WORKER_PREFETCH_DISTANCE < worker_index->count)
            worker_prefetch(ranks[i + WORKER_PREFETCH_DISTANCE].worker);
        count(worker_index, ranks[i].worker);
        list_init(&ranks[i].worker->touched);
    }
    list_init(&worker_index->touched);
}

static void refresh_touched(struct worker_index *worker_index)
{
    list_each (link, &worker_index->touched) {
        struct worker *worker = list_entry(link, struct worker, touched);

        for (enum worker_order order = 0; order < WORKER_ORDERS; order++)
            move(worker_index, order, worker);
        count(worker_index, worker);
        list_remove(link);
    }
}

void worker_index_refresh(struct worker_index *worker_index)
{
    if (worker_index->touched_count * 100 > worker_index->count * SORT_PERCENT + 100)
        refresh_all(worker_index);
    else
        refresh_touched(worker_index);
    worker_index->touched_count = 0;
}

/* ---- reading */

/* Build an order on first use, from the order that always exists. */
static void build(struct worker_index *worker_index, enum worker_order order)
{
    worker_index->ranks[order] = mem_new_array(struct rank, worker_index->cap);
    memcpy(worker_index->ranks[order], worker_index->ranks[WORKERS_BY_TASKS],
           worker_index->count * sizeof(struct rank));
    sort(worker_index, order);
}

const struct rank *worker_index_walk(struct worker_index *worker_index, enum worker_order order,
                                     uint64_t from, const struct rank **out_end)
{
    if (worker_index->count && !worker_index->ranks[order])
        build(worker_index, order);
    *out_end = worker_index->ranks[order] + worker_index->count;
    return worker_index->ranks[order] + position(worker_index, order, from, 0);
}
