#include "scheduler/placement/select_worker.h"

#include <stdlib.h>

#include "scheduler/placement/filter.h"
#include "scheduler/view/worker_class.h"
#include "server/base/mem.h"

/* Range of the random numbers. */
#define RANDOM_BITS 20u

/* For standalone tasks without strategies, zones are ordered by the tasks placed now, then by all
 * tasks. */
#define WEIGHT_OF_GROUP ((uint64_t)1 << 32)

/* ---- comparing candidates */

static uint32_t random_value(uint64_t seed, uint64_t turn)
{
    uint64_t mixed = (seed + turn) * 0x9e3779b97f4a7c15u;

    mixed = (mixed ^ mixed >> 32) * 0xd6e8feb86659fd93u;
    return (uint32_t)(mixed >> (64 - RANDOM_BITS)) + 1;
}

static void redraw_random(const struct pick *pick, struct candidate *candidate)
{
    uint64_t seed = pick->group->seed ^ candidate->worker->seq << 32;
    uint32_t step = random_value(seed, candidate->group_tasks);

    if (candidate->random_key < UINT32_MAX - step)
        candidate->random_key += step;
}

static uint32_t clamp_u32(int64_t number)
{
    return number < 0 ? 0 : number > UINT32_MAX ? UINT32_MAX : (uint32_t)number;
}

static uint32_t part_of(const struct candidate *candidate, enum order_part part)
{
    switch (part) {
    case ORDER_GROUP_TASKS:
        return candidate->group_tasks;
    case ORDER_TASKS:
        return clamp_u32((int64_t)worker_load(candidate->worker));
    case ORDER_CPU:
        return clamp_u32(worker_cpu_left(candidate->worker));
    case ORDER_MEMORY:
        return clamp_u32(worker_memory_left(candidate->worker));
    case ORDER_RANDOM:
    default:
        return candidate->random_key;
    }
}

static void set_key(const struct pick *pick, struct candidate *candidate)
{
    const struct order *order = &pick->group->rules->order;
    uint64_t parts[ORDER_PARTS] = {0};

    for (size_t i = 0; i < order->part_count; i++)
        parts[i] = part_of(candidate, order->parts[i]);
    for (size_t i = 0; i < ORDER_PARTS / 2; i++)
        candidate->key[i] = parts[i * 2] << 32 | parts[i * 2 + 1];
}

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Compare the first `parts` parts of the keys. */
static int compare_parts(const struct candidate *a, const struct candidate *b, size_t parts)
{
    for (size_t i = 0; i < parts / 2; i++)
        if (a->key[i] != b->key[i])
            return compare(a->key[i], b->key[i]);
    return parts % 2 ? compare(a->key[parts / 2] >> 32, b->key[parts / 2] >> 32) : 0;
}

static int compare_candidates(const struct candidate *a, const struct candidate *b)
{
    int order = compare_parts(a, b, ORDER_PARTS);

    return order ? order : compare(a->seq, b->seq);
}

static const struct candidate *best_of(const struct branch *branch)
{
    while (branch->child_count)
        branch = branch->children[0];
    return branch->best;
}

/* Compare two children of one branch; neither is empty. */
static int compare_branches(const struct order *order, const struct branch *a,
                            const struct branch *b)
{
    const struct candidate *best_a = best_of(a), *best_b = best_of(b);

    for (;;) {
        int by_parts = compare_parts(best_a, best_b, order->levels[a->level].after);

        if (by_parts)
            return by_parts;
        if (a->weight != b->weight)
            return compare(a->weight, b->weight);
        if (!a->child_count)
            return compare_candidates(best_a, best_b);
        a = a->children[0];
        b = b->children[0];
    }
}

/* ---- a heap of candidates */

static void sift_down(struct branch *leaf, size_t at)
{
    struct candidate *heap = leaf->candidates;
    struct candidate moved = heap[at];

    for (size_t child = at * 2 + 1; child < leaf->count; child = at * 2 + 1) {
        if (child + 1 < leaf->count && compare_candidates(&heap[child + 1], &heap[child]) < 0)
            child++;
        if (compare_candidates(&heap[child], &moved) >= 0)
            break;
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = moved;
}

static void choose_best(struct branch *leaf)
{
    struct candidate *heap = leaf->count ? leaf->candidates : NULL;
    struct candidate *run = leaf->run_first < leaf->run_end ? &leaf->run[leaf->run_first] : NULL;

    leaf->best = !run || (heap && compare_candidates(heap, run) < 0) ? heap : run;
}

static void append(struct branch *leaf, const struct candidate *candidate)
{
    mem_reserve(leaf->candidates, leaf->count, leaf->cap);
    leaf->candidates[leaf->count++] = *candidate;
}

static void insert(struct branch *leaf, const struct candidate *candidate)
{
    size_t at = leaf->count;

    append(leaf, candidate);
    for (; at > 0; at = (at - 1) / 2) {
        if (compare_candidates(candidate, &leaf->candidates[(at - 1) / 2]) >= 0)
            break;
        leaf->candidates[at] = leaf->candidates[(at - 1) / 2];
    }
    leaf->candidates[at] = *candidate;
}

/* ---- the run */

static void take_best(struct branch *leaf)
{
    if (leaf->count == 0 || leaf->best != leaf->candidates) {
        leaf->run_first++;
        if (leaf->run_first + WORKER_PREFETCH_DISTANCE < leaf->run_end)
            worker_prefetch(leaf->run[leaf->run_first + WORKER_PREFETCH_DISTANCE].worker);
        return;
    }
    leaf->candidates[0] = leaf->candidates[--leaf->count];
    if (leaf->count)
        sift_down(leaf, 0);
}

/* Append the candidate to the run if that stays sorted, else add it to the heap. */
static void put_back(struct branch *leaf, const struct candidate *candidate)
{
    if (leaf->run_first == leaf->run_end) {
        leaf->run_first = leaf->run_end = 0;
    } else if (compare_candidates(&leaf->run[leaf->run_end - 1], candidate) > 0) {
        insert(leaf, candidate);
        return;
    }
    mem_reserve(leaf->run, leaf->run_end, leaf->run_cap);
    leaf->run[leaf->run_end++] = *candidate;
}

/* ---- a heap of branches */

static void sift_down_branch(const struct order *order, struct branch *parent, size_t at)
{
    struct branch **heap = parent->children;
    struct branch *moved = heap[at];

    for (size_t child = at * 2 + 1; child < parent->child_count; child = at * 2 + 1) {
        if (child + 1 < parent->child_count &&
            compare_branches(order, heap[child + 1], heap[child]) < 0)
            child++;
        if (compare_branches(order, heap[child], moved) >= 0)
            break;
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = moved;
}

static bool is_empty(const struct branch *branch)
{
    return !branch->best && branch->child_count == 0;
}

/* ---- finding candidates */

static struct candidate candidate_of(const struct pick *pick, struct worker *worker,
                                     uint32_t group_tasks)
{
    struct candidate candidate = {.seq = worker->seq, .worker = worker, .group_tasks = group_tasks};

    if (pick->is_random)
        redraw_random(pick, &candidate);
    set_key(pick, &candidate);
    return candidate;
}

static uint32_t tasks_of(const struct pick *pick, const struct worker *worker)
{
    const struct presence *presence =
        pick->group_counts ? group_counts_on(pick->group_counts, worker) : NULL;

    return presence ? presence->tasks + presence->in_flight : 0;
}

static bool may_take(const struct pick *pick, const struct worker *worker)
{
    const struct place_group *group = pick->group;

    if (group->zone_tasks && group->zone_tasks[worker->class->zone] > group->zone_tasks_max)
        return false;
    return filter_avoids(group, worker) == group->only_avoided &&
           filter_allows(pick->view, group, worker);
}

/* Read workers from the index until the next one cannot beat the best candidate, even with no tasks
 * of the group. */
static void refill(const struct pick *pick, struct branch *leaf)
{
    for (; leaf->next < leaf->end; leaf->next++) {
        struct candidate next = candidate_of(pick, leaf->next->worker, 0);
        uint32_t group_tasks;

        if (leaf->next->key == UINT64_MAX) {
            leaf->next = leaf->end;
            return;
        }
        if (leaf->best && compare_candidates(leaf->best, &next) < 0)
            return;
        if (leaf->next + WORKER_PREFETCH_DISTANCE < leaf->end)
            worker_prefetch(leaf->next[WORKER_PREFETCH_DISTANCE].worker);
        if (!may_take(pick, next.worker))
            continue;
        group_tasks = tasks_of(pick, next.worker);
        if (group_tasks)
            next = candidate_of(pick, next.worker, group_tasks);
        insert(leaf, &next);
        choose_best(leaf);
    }
}

static enum worker_order worker_order_of(const struct order *order)
{
    for (size_t i = 0; i < order->part_count; i++) {
        if (order->parts[i] == ORDER_CPU)
            return WORKERS_BY_CPU;
        if (order->parts[i] == ORDER_MEMORY)
            return WORKERS_BY_MEMORY;
    }
    return WORKERS_BY_TASKS;
}

/* Return the index key below which workers have too little of the resource that the index is sorted
 * by. */
static uint64_t min_key(const struct need *need, enum worker_order order)
{
    switch (order) {
    case WORKERS_BY_CPU:
        return (uint64_t)need->cpu << 32;
    case WORKERS_BY_MEMORY:
        return (uint64_t)need->memory << 32;
    default:
        return 0;
    }
}

static void scan_indexes(struct pick *pick)
{
    const struct place_group *group = pick->group;
    enum worker_order order = worker_order_of(&group->rules->order);

    for (size_t zone = 0; zone < group->cluster->worker_index_count; zone++) {
        struct branch *leaf = &pick->branches[zone + 1];

        if (!group->cluster->worker_indexes[zone])
            continue;
        leaf->next = worker_index_walk(group->cluster->worker_indexes[zone], order,
                                       min_key(group->need, order), &leaf->end);
        refill(pick, leaf);
    }
}

static void scan_all_workers(struct pick *pick)
{
    const struct cluster *cluster = pick->group->cluster;

    for (size_t i = 0; i < cluster->worker_count; i++) {
        struct worker *worker = cluster->workers[i];
        struct candidate candidate;

        if (!may_take(pick, worker))
            continue;
        candidate = candidate_of(pick, worker, tasks_of(pick, worker));
        append(&pick->branches[spread_leaf(&pick->spread, worker)], &candidate);
    }
}

/* ---- weights of branches */

static void weigh_group(struct pick *pick)
{
    uint64_t *weights = spread_weigh(&pick->spread, pick->group_counts);

    for (size_t i = 0; i < pick->spread.count; i++)
        pick->branches[i].weight = weights[i];
    free(weights);
}

static void weigh(struct pick *pick)
{
    const struct place_group *group = pick->group;

    if (group->rules->order.level_count == 0)
        return;
    pick->step = 1;
    if (pick->group_counts) {
        weigh_group(pick);
    } else if (!group->rules->order.is_explicit) {
        pick->step = WEIGHT_OF_GROUP + 1;
        for (size_t zone = 0; zone < group->cluster->worker_index_count; zone++)
            if (group->cluster->worker_indexes[zone])
                pick->branches[zone + 1].weight = group->cluster->worker_indexes[zone]->tasks;
    }
}

/* ---- the tree */

/* Allocate each branch's array of children, and compute its level. */
static void allocate_branches(struct pick *pick)
{
    const struct spread *spread = &pick->spread;
    struct branch **next;

    pick->branches = mem_new_array(struct branch, spread->count);
    pick->children = next = mem_new_array(struct branch *, spread->count);
    for (size_t i = 1; i < spread->count; i++)
        pick->branches[spread->parents[i]].child_count++;
    for (size_t i = 0; i < spread->count; i++) {
        pick->branches[i].children = next;
        next += pick->branches[i].child_count;
        pick->branches[i].child_count = 0;
        if (i > 0 && spread->parents[i] != SPREAD_ROOT)
            pick->branches[i].level = pick->branches[spread->parents[i]].level + 1;
    }
}

/* Build the heaps from the leaves to the root, since children have higher numbers than their
 * parents. */
static void build_heaps(struct pick *pick)
{
    for (size_t i = pick->spread.count; i-- > 0;) {
        struct branch *branch = &pick->branches[i];
        struct branch *parent = &pick->branches[pick->spread.parents[i]];

        for (size_t at = branch->count / 2; at-- > 0;)
            sift_down(branch, at);
        choose_best(branch);
        for (size_t at = branch->child_count / 2; at-- > 0;)
            sift_down_branch(&pick->group->rules->order, branch, at);
        if (i != SPREAD_ROOT && !is_empty(branch))
            parent->children[parent->child_count++] = branch;
    }
}

static const struct group_counts *group_counts_of(const struct place_group *group)
{
    if (group->deployment)
        return &group->deployment->group_counts;
    return group->task_group && group->rules->order.is_explicit ? &group->task_group->group_counts
                                                                : NULL;
}

void pick_init(struct pick *pick, const struct view *view, const struct place_group *group)
{
    const struct order *order = &group->rules->order;

    *pick = (struct pick){.view = view,
                          .group = group,
                          .group_counts = group_counts_of(group),
                          .is_random = order_has(order, ORDER_RANDOM)};
    for (size_t zone = 0; zone < group->cluster->worker_index_count; zone++)
        if (group->cluster->worker_indexes[zone])
            worker_index_refresh(group->cluster->worker_indexes[zone]);
    spread_init(&pick->spread, view, order);
    allocate_branches(pick);
    if (order_is_by_zone(order) && !pick->is_random)
        scan_indexes(pick);
    else
        scan_all_workers(pick);
    weigh(pick);
    build_heaps(pick);
}

void pick_fini(struct pick *pick)
{
    for (size_t i = 0; i < pick->spread.count; i++) {
        free(pick->branches[i].candidates);
        free(pick->branches[i].run);
    }
    free(pick->branches);
    free(pick->children);
    spread_fini(&pick->spread);
}

struct worker *pick_next(const struct pick *pick)
{
    return is_empty(&pick->branches[SPREAD_ROOT]) ? NULL
                                                  : best_of(&pick->branches[SPREAD_ROOT])->worker;
}

/* The leaf's best candidate just got a task: recompute its key and reinsert it. */
static void update_leaf(const struct pick *pick, struct branch *leaf)
{
    const struct place_group *group = pick->group;
    struct candidate taken = *leaf->best;

    take_best(leaf);
    taken.group_tasks++;
    if (pick->is_random)
        redraw_random(pick, &taken);
    set_key(pick, &taken);
    if (!group->rules->distinct && filter_has_capacity(taken.worker, group->need))
        put_back(leaf, &taken);
    choose_best(leaf);
    refill(pick, leaf);
}

void pick_taken(struct pick *pick)
{
    struct branch *path[ORDER_LEVELS + 1]; /* From the root to the leaf. */
    size_t at = 0;

    for (path[0] = &pick->branches[SPREAD_ROOT]; path[at]->child_count; at++)
        path[at + 1] = path[at]->children[0];
    update_leaf(pick, path[at]);
    for (; at > 0; at--) {
        struct branch *parent = path[at - 1];

        path[at]->weight += pick->step;
        if (is_empty(path[at]))
            parent->children[0] = parent->children[--parent->child_count];
        if (parent->child_count)
            sift_down_branch(&pick->group->rules->order, parent, 0);
    }
}
