/*
 * S22: the cluster records at most one backup for each due time, and an undisturbed leader misses
 * none. The newest recorded backup has its file, and the target never loses its last copy.
 *
 * L13: backups keep being recorded and copied.
 */
#include <sys/param.h>

#include "tests/sim/check_internal.h"

enum {
    WRONG_CLOCK_MS = 3600 * 1000, /* A due time that is this far in the future does not count. */
    /* After this many copies that no leader has recorded, the backoff may outlast a run. */
    COPIES_BEFORE_BACKOFF = 3,
};

struct file {
    bool is_local, is_copied;
    unsigned copy_count;
};

struct backups {
    struct checker checker;
    struct idmap files; /* struct file, by id. */
    struct fact newest; /* The last FACT_BACKUP. */
    uint64_t copies, copied_us;
    bool may_back_off;
};

static const char *violation_of(const struct backups *c, const struct fact *fact,
                                const struct file *file)
{
    const struct fact *last = &c->newest;
    /* The leader that recorded it may have a slower clock than the manager that made it. */
    uint64_t last_ms = MAX(last->backup.due_ms, last->backup.time_ms);

    if (last->backup.due_ms > fact->backup.time_ms + WRONG_CLOCK_MS)
        return NULL;
    if (fact->backup.due_ms <= last->backup.due_ms)
        return "is not after the last one";
    if (!file->is_local)
        return "has no file";
    if (fact->backup.due_ms > last_ms + FACT_PERIOD_MS &&
        check_is_undisturbed(&c->checker, last->at_us))
        return "follows a missed one";
    return NULL;
}

static void on_backup(struct backups *c, const struct fact *fact, const struct file *file)
{
    const char *violation = violation_of(c, fact, file);

    if (violation)
        check_fail(&c->checker, "the backup for %" PRIu64 " %s", fact->backup.due_ms, violation);
    c->newest = *fact;
}

static void on_copied(struct backups *c, const struct fact *fact, struct file *file)
{
    c->copies += !file->is_copied;
    c->copied_us = fact->at_us;
    file->is_copied = true;
    c->may_back_off |= ++file->copy_count >= COPIES_BEFORE_BACKOFF;
}

static void on_unlinked(struct backups *c, const struct fact *fact, struct file *file)
{
    if (fact->node == FACT_TARGET) {
        file->is_copied = false;
        if (--c->copies == 0)
            check_fail(&c->checker, "the last copy is removed");
    } else {
        file->is_local = false;
        if (fact_id_same(fact->backup.id, c->newest.backup.id))
            check_fail(&c->checker, "m%u removes the newest backup", fact->node);
    }
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct backups *c = (struct backups *)checker;
    struct file *file = idmap_find_or_add(&c->files, fact->backup.id);

    if (fact->kind == FACT_WRITTEN)
        file->is_local = true;
    else if (fact->kind == FACT_BACKUP)
        on_backup(c, fact, file);
    else if (fact->kind == FACT_COPIED)
        on_copied(c, fact, file);
    else
        on_unlinked(c, fact, file);
}

static void finish(struct checker *checker)
{
    const struct backups *c = (struct backups *)checker;
    const uint64_t bound_ms = check_configuration(checker)->controlled_ms;

    if (c->files.count == 0 || !check_is_quiet_for(checker, bound_ms))
        return;
    if (check_is_older(checker, c->newest.at_us, bound_ms))
        check_fail(checker, "no backup is recorded since %" PRIu64 " us", c->newest.at_us);
    if (check_is_older(checker, c->copied_us, bound_ms) && !c->may_back_off)
        check_fail(checker, "no backup is copied since %" PRIu64 " us", c->copied_us);
}

static void init(struct checker *checker)
{
    ((struct backups *)checker)->files.size = sizeof(struct file);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct backups *)checker)->files);
}

const struct checker_type check_backups = {
    .name = "S22",
    .finish_name = "L13",
    .size = sizeof(struct backups),
    .kinds = FACT_BIT(FACT_WRITTEN) | FACT_BIT(FACT_BACKUP) | FACT_BIT(FACT_COPIED) |
             FACT_BIT(FACT_UNLINKED),
    .init = init,
    .on_fact = on_fact,
    .finish = finish,
    .fini = fini,
};
