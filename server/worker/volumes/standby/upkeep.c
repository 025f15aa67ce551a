#include "server/worker/volumes/standby/upkeep.h"

#include <inttypes.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume_name.h"
#include "server/system/log.h"
#include "server/system/program.h"
#include "server/worker/leader_clock.h"
#include "server/worker/volumes/standby/backfill_target.h"
#include "server/worker/volumes/standby/budget.h"
#include "server/worker/volumes/standby/framed.h"
#include "server/worker/volumes/standby/last_state.h"
#include "server/worker/volumes/standby/reading.h"
#include "server/worker/volumes/standby/states.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/store/store_image.h"
#include "storage/files/directory.h"

enum {
    BATCH_SHARE = 4,    /* A pass gives up a quarter of a class, and then measures again. */
    RELEASE_MS = 60000, /* For the kernel to free the space of deleted states. */
};

struct history {
    char *name;
    enum budget_role role;
    struct states states;
};

struct histories {
    struct history *items;
    size_t count;
};

/* ---- each volume by itself */

static const Volume__StandbyOrder *order_of(const Volume__StandbyPlan *plan, const char *name)
{
    for (size_t i = 0; i < plan->n_orders; i++)
        if (text_in_array(name, plan->orders[i]->volumes, plan->orders[i]->n_volumes))
            return plan->orders[i];
    return NULL;
}

static bool has_received_state(const char *dir, const struct history *history)
{
    const struct states *states = &history->states;

    return states->count > 0 &&
           state_is_received(dir, history->name, states->items[states->count - 1].ms);
}

static void prune(const char *dir, struct history *history)
{
    struct states *states = &history->states;
    size_t count = 0;

    for (size_t i = 0; i < states->count; i++)
        if (states->items[i].reason != RETAIN_NOT ||
            !state_delete(dir, history->name, states->items[i].ms))
            states->items[count++] = states->items[i];
    states->count = count;
}

/* A copy that the worker is no longer the source of may be superseded, and have writes that no
 * round has. An order also ends when a volume becomes a cache, which must not get states for ever.
 */
static void keep_last_data(const char *dir, const char *name, uint64_t since_ms)
{
    scope(text_free) char *live_path = state_live_path(dir, name);

    if (leader_clock_ms(dir) < since_ms + RETENTION_HOUR_MS && last_state_is_due(dir, name))
        free(last_state_keep(dir, name, live_path));
}

static void keep_unordered(const char *dir, const char *name, uint64_t unordered_ms)
{
    const uint64_t newest_ms = states_newest(dir, name);

    if (newest_ms && !unordered_ms) /* It is listed from now on, so no later state replaces it. */
        free(state_keep(dir, name, newest_ms));
    keep_last_data(dir, name, unordered_ms ? unordered_ms : leader_clock_ms(dir));
}

/* A volume that is locked has a round, which prunes it. */
static char *tidy(const Volume__StandbyPlan *plan, struct history *history)
{
    const char *dir = plan->dir, *name = history->name;
    const Volume__StandbyOrder *order = order_of(plan, name);
    scope(states_unlock) struct state_locks locks = {0};
    scope(text_free) char *busy = states_lock(dir, &history->name, 1, 0, &locks);
    uint64_t now_ms = leader_clock_ms(dir), unordered_ms = states_mark(dir, name, MARK_UNORDERED);
    char *problem;

    if (!order)
        keep_unordered(dir, name, unordered_ms);
    if (order && !order->is_source && snapshot_store_has_volume(dir, name))
        keep_last_data(dir, name, last_state_note_superseded(dir, name));
    else
        (void)states_set_mark(dir, name, MARK_SUPERSEDED, 0);
    problem = states_list(dir, name, &history->states);
    unordered_ms = order ? 0 : unordered_ms ? unordered_ms : now_ms;
    (void)states_set_mark(dir, name, MARK_UNORDERED, unordered_ms);
    states_judge(dir, name, &history->states);
    if (!busy)
        prune(dir, history);
    if (!busy && !problem && !order && history->states.count == 0 &&
        now_ms >= unordered_ms + RETENTION_HOUR_MS)
        states_forget(dir, name);
    if (order)
        history->role = order->is_source ? BUDGET_SOURCE : BUDGET_TARGET;
    else if (now_ms < unordered_ms + RETENTION_HOUR_MS && has_received_state(dir, history))
        history->role = BUDGET_TARGET;
    else
        history->role = BUDGET_UNORDERED;
    return problem;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct history *)a)->name, ((const struct history *)b)->name);
}

static bool tidy_all(const Volume__StandbyPlan *plan, struct histories *all)
{
    scope(text_free) char *path = mem_format(SNAPSHOT_STORE_STATES, plan->dir), *problem = NULL;
    scope(directory_close) DIR *names = NULL;
    int r = directory_open(path, &names);

    for (const char *name; !problem && (name = directory_read(names, &r));) {
        if (!volume_name_is_valid(name))
            continue;
        all->items = mem_grow(all->items, all->count, sizeof *all->items);
        all->items[all->count] = (struct history){.name = mem_string(name)};
        problem = tidy(plan, &all->items[all->count++]);
    }
    if (all->count > 0)
        qsort(all->items, all->count, sizeof *all->items, compare_names);
    return r == 0 && !problem;
}

/* ---- the report */

/* Return NULL if there are no states. A history that lists none shows that a standby copy is still
 * there. The caller frees the result. */
static Volume__History *describe(const char *dir, const struct history *history)
{
    const struct states *states = &history->states;
    size_t first = states->count, count = 0;
    Volume__History *out;

    while (first > 0 && count < LIMIT_HISTORY_STATES)
        count += retention_is_listed(&states->items[--first]);
    if (states->count == 0)
        return NULL;
    out = (Volume__History *)message_new(&volume__history__descriptor);
    out->volume = mem_string(history->name);
    out->states_ms = mem_new_array(uint64_t, count + 1);
    for (size_t i = first; i < states->count; i++) {
        if (!retention_is_listed(&states->items[i]))
            continue;
        if (!state_is_received(dir, history->name, states->items[i].ms))
            out->own_states |= UINT64_C(1) << out->n_states_ms;
        out->states_ms[out->n_states_ms++] = states->items[i].ms;
    }
    return out;
}

static void report(const char *dir, const struct histories *all, int fd)
{
    scope(message_free) ProtobufCMessage *message = message_new(&volume__inventory__descriptor);
    Volume__Inventory *inventory = (Volume__Inventory *)message;
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;

    inventory->histories = mem_new_array(Volume__History *, all->count + 1);
    for (size_t i = 0; i < all->count && inventory->n_histories < LIMIT_WORKER_VOLUMES; i++)
        if ((inventory->histories[inventory->n_histories] = describe(dir, &all->items[i])))
            inventory->n_histories++;
    news.inventory = inventory;
    (void)framed_write(fd, &news.base);
}

/* ---- the budget */

static enum budget_class class_of(const struct history *history, size_t index)
{
    return budget_classify(&history->states.items[index], index + 1 == history->states.count,
                           history->role);
}

static int compare_ms(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;

    return (first > second) - (first < second);
}

/* Return the time up to which the oldest batch of a class reaches, or 0 if the class is empty. */
static uint64_t batch_end_ms(const struct histories *all, enum budget_class class)
{
    uint64_t *times_ms = NULL, end_ms;
    size_t count = 0;

    for (size_t i = 0; i < all->count; i++)
        for (size_t j = 0; j < all->items[i].states.count; j++)
            if (class_of(&all->items[i], j) == class) {
                times_ms = mem_grow(times_ms, count, sizeof *times_ms);
                times_ms[count++] = all->items[i].states.items[j].ms;
            }
    if (count == 0)
        return 0;
    qsort(times_ms, count, sizeof *times_ms, compare_ms);
    end_ms = times_ms[(count - 1) / BATCH_SHARE];
    free(times_ms);
    return end_ms;
}

/* Return how many states were deleted. A round may have ended since they were listed, which leaves
 * at least as new a state. */
static size_t give_up(const char *dir, const struct history *history, enum budget_class class,
                      uint64_t end_ms)
{
    scope(states_unlock) struct state_locks locks = {0};
    scope(text_free) char *busy = states_lock(dir, &history->name, 1, 0, &locks);
    size_t count = 0;

    for (size_t i = 0; !busy && i < history->states.count; i++) {
        uint64_t ms = history->states.items[i].ms;

        if (ms > end_ms || class_of(history, i) != class || !state_delete(dir, history->name, ms))
            continue;
        log_warning("volume.state_dropped volume=%s state=%" PRIu64, history->name, ms);
        count++;
    }
    return count;
}

/* The first command wakes the kernel's cleaner. */
static void await_release(const char *dir)
{
    scope(text_free) char *store = mem_format(STORE_PATH, dir);
    static const char *const groups[] = {"filesystem", "subvolume", "filesystem"};

    for (size_t i = 0; i < sizeof groups / sizeof *groups; i++) {
        const char *const argv[] = {"btrfs", groups[i], "sync", store, NULL};
        const struct program program = {.argv = argv, .timeout_ms = RELEASE_MS, .is_foreign = true};
        scope(text_free) char *problem = NULL;

        (void)program_run(&program, NULL, &problem);
    }
}

static void make_space(const char *dir, const struct histories *all)
{
    uint64_t free_bytes = snapshot_store_free_bytes(dir), headroom = states_headroom_bytes(dir);
    size_t count = 0;

    for (enum budget_class class = 0; count == 0 && budget_is_exceeded(class, free_bytes, headroom);
         class ++) {
        uint64_t end_ms = batch_end_ms(all, class);

        for (size_t i = 0; end_ms && i < all->count; i++)
            count += give_up(dir, &all->items[i], class, end_ms);
    }
    if (count > 0)
        await_release(dir);
}

void upkeep_run(const Volume__StandbyPlan *plan, int fd)
{
    bool exists = snapshot_store_exists(plan->dir);
    scope(text_free) char *problem = exists ? snapshot_store_open(plan->dir) : NULL;
    struct histories all = {0};

    if (!problem && tidy_all(plan, &all))
        report(plan->dir, &all, fd);
    if (exists && !problem) {
        reading_sweep(plan->dir);
        backfill_sweep(plan->dir);
        make_space(plan->dir, &all);
    }
    for (size_t i = 0; i < all.count; i++) {
        free(all.items[i].name);
        states_fini(&all.items[i].states);
    }
    free(all.items);
}
