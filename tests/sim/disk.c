#include "tests/sim/disk.h"

#include <errno.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/env/env.h"

enum {
    SECURE_SHARE = 2, /* One sync instead of two. */
    SPARED = 400,     /* Number of changes that the reserve allows. */
};
#define FREE_BYTES (UINT64_C(1) << 40)

static struct disk *current; /* There is one thread, and one manager runs in it at a time. */

void disk_use(struct disk *disk)
{
    current = disk;
}

/* Return 0 if the next change may be made, or the error that it fails with. */
static int before_change(void)
{
    if (!current)
        return 0;
    if (current->death == DISK_DIES_BEFORE)
        current->death = DISK_DEAD;
    if (current->death == DISK_DEAD || current->fails)
        return -EIO;
    if (!current->full)
        return 0;
    if (current->spared == 0)
        return -ENOSPC;
    current->spared--;
    return 0;
}

/* Account for a change that took 1/share of a commit's time. Return -EIO if the process dies
 * now. */
static int after_change(unsigned share)
{
    if (!current)
        return 0;
    current->changes++;
    current->spent_us += current->slow_us + sim_around(&current->rng, current->commit_us / share);
    if (current->death != DISK_DIES_AFTER)
        return 0;
    current->death = DISK_DEAD;
    return -EIO;
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
int __real_txn_commit(struct txn *txn);
int __wrap_txn_commit(struct txn *txn);
int __real_env_swap(struct env *env, struct env *next);
int __wrap_env_swap(struct env *env, struct env *next);

int __real_txn_sync_journal(struct txn *txn);
int __wrap_txn_sync_journal(struct txn *txn);

int __wrap_txn_sync_journal(struct txn *txn)
{
    int r = before_change();

    if (r < 0)
        return err_new(r);
    r = __real_txn_sync_journal(txn);
    return r != 0 ? r : err_new(after_change(SECURE_SHARE));
}

int __wrap_txn_commit(struct txn *txn)
{
    int r;

    if (!txn_changed(txn) && !(current && current->death == DISK_DEAD))
        return __real_txn_commit(txn); /* Nothing is written. */
    r = before_change();
    if (r < 0) {
        txn_abort(txn);
        return err_new(r);
    }
    r = __real_txn_commit(txn);
    return r < 0 ? r : err_new(after_change(1));
}

int __wrap_env_swap(struct env *env, struct env *next)
{
    int r = before_change();

    if (r < 0)
        return err_new(r);
    r = __real_env_swap(env, next);
    return r < 0 ? r : err_new(after_change(1));
}

int __real_env_space(const struct env *env, uint64_t *out);
int __wrap_env_space(const struct env *env, uint64_t *out);

int __wrap_env_space(const struct env *env, uint64_t *out)
{
    if (!current)
        return __real_env_space(env, out);
    *out = current->full ? 0 : FREE_BYTES;
    return 0;
}

int __real_env_reserve(struct env *env, uint64_t size);
int __wrap_env_reserve(struct env *env, uint64_t size);

int __wrap_env_reserve(struct env *env, uint64_t size)
{
    if (!current)
        return __real_env_reserve(env, size);
    if (current->full && !current->has_reserve)
        return err_new(-ENOSPC);
    current->has_reserve = true;
    return 0;
}

bool __real_env_release_reserve(struct env *env);
bool __wrap_env_release_reserve(struct env *env);

bool __wrap_env_release_reserve(struct env *env)
{
    bool had;

    if (!current)
        return __real_env_release_reserve(env);
    had = current->has_reserve;
    current->has_reserve = false;
    current->spared += had ? SPARED : 0;
    return had;
}

int __real_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out);
int __wrap_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out);

int __wrap_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out)
{
    bool notifies = current && current->applied;
    /* A write may invalidate `command`. */
    void *copy = notifies ? mem_copy(command.base, command.len) : NULL;
    int r;

    if (current && current->applying)
        current->applying(current->context, command, txn);
    r = __real_apply(txn, index, command, changes, out);
    if (r == 0 && notifies)
        current->applied(current->context, index, (struct bytes){copy, command.len}, *out, txn);
    free(copy);
    return r;
}
/* NOLINTEND(bugprone-reserved-identifier) */
