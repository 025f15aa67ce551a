#include "server/api/volumes/inventory.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/volumes.h"
#include "server/api/render.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/standby/history.h"
#include "server/api/volumes/users.h"
#include "server/base/crc32c.h"
#include "server/model/task/volume_name.h"

#define CLAIMED    VOLUME__COPY_STATE__COPY_CLAIMED
#define PRESENT    VOLUME__COPY_STATE__COPY_PRESENT
#define MISSING    VOLUME__COPY_STATE__COPY_MISSING
#define SUPERSEDED VOLUME__COPY_STATE__COPY_SUPERSEDED
#define REMOVING   VOLUME__COPY_STATE__COPY_REMOVING
#define INCOMING   VOLUME__COPY_STATE__COPY_INCOMING
#define POOLED     VOLUME__COPY_STATE__COPY_POOLED

/* A new size is stored if it differs by a tenth and by this much, or the old one is this old. */
enum { SIZE_STEP_BYTES = 64 << 10, SIZE_AGE_MS = 60 * 60 * 1000 };

const char *inventory_problem(const Volume__Inventory *inventory)
{
    if (inventory->n_directories > LIMIT_WORKER_VOLUMES)
        return "the inventory has too many volumes";
    for (size_t i = 0; i < inventory->n_directories; i++) {
        const Volume__Directory *directory = inventory->directories[i];

        if (!volume_name_is_valid(directory->name))
            return "the inventory has an invalid name";
        if (i > 0 && strcmp(inventory->directories[i - 1]->name, directory->name) >= 0)
            return "the inventory is not sorted";
        if (strlen(directory->problem) > LIMIT_VOLUME_PROBLEM_BYTES ||
            directory->size_bytes > INT64_MAX)
            return "the inventory has a problem or a size that is too large";
    }
    return history_problem(inventory);
}

/* Read a copy that the worker's index lists, and its volume. */
static int read_copy(struct txn *txn, uint64_t volume_seq, uint64_t worker_seq,
                     Volume__Volume **out_volume, Volume__Copy **out_copy)
{
    int r = table_get(txn, &volume_table, key_number(volume_seq), out_volume);

    if (r == 0)
        r = table_get(txn, &volume_copy_table, key_numbers(volume_seq, worker_seq), out_copy);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

/* ---- one copy; these functions return whether they changed it */

static bool update_state(Volume__Copy *copy, bool exists)
{
    Volume__CopyState before = copy->state;

    if (exists && before == CLAIMED)
        copy->measured_ms = 0;
    if (exists && (before == CLAIMED || before == MISSING))
        copy->state = PRESENT;
    else if (exists && before == POOLED)
        copy->state = SUPERSEDED;
    else if (!exists && before == PRESENT)
        copy->state = MISSING;
    return copy->state != before;
}

static bool update_size(Volume__Copy *copy, const Volume__Directory *directory, uint64_t now_ms)
{
    uint64_t old = copy->size_bytes, new = directory->size_bytes;
    uint64_t change = old > new ? old - new : new - old;
    bool is_large = change >= SIZE_STEP_BYTES && change >= old / 10;
    bool is_due = change > 0 && now_ms >= copy->measured_ms + SIZE_AGE_MS;

    if (!directory->measured || !(copy->measured_ms == 0 || is_large || is_due))
        return false;
    copy->size_bytes = new;
    copy->measured_ms = now_ms ? now_ms : 1;
    return true;
}

static bool update_problem(Volume__Copy *copy, const Volume__Directory *directory)
{
    if (copy->state != REMOVING || strcmp(copy->problem, directory->problem) == 0)
        return false;
    message_set_text(&copy->problem, mem_string(directory->problem));
    return true;
}

/* Placement records its own uses, so this finds the tasks that an older version placed. */
static bool update_use(Volume__Copy *copy, const struct volume_user *user, uint64_t now_ms)
{
    if (!user || copy->state != PRESENT || !copy_records_use(copy, user->is_written) ||
        (copy->used_ms != 0 && copy->used_ms >= user->since_ms))
        return false;
    copy->used_ms = now_ms > user->since_ms ? now_ms : user->since_ms;
    message_set_text(&copy->service, mem_string(user->service));
    copy->is_cache = user->is_cache;
    return true;
}

/* ---- a whole inventory */

struct comparison {
    uint64_t worker_seq;
    const Volume__Inventory *inventory;
    uint64_t now_ms;
    struct volume_users users;
    bool has_record[LIMIT_WORKER_VOLUMES]; /* For each directory. */
    size_t record_count;
    bool is_first; /* The worker has not reported a store yet. */
    struct copy_edits *out;
};

static void add_edit(struct copy_edits *edits, struct copy_edit edit)
{
    edits->items = mem_resize(edits->items, edits->count + 1, sizeof *edits->items);
    edits->items[edits->count++] = edit;
}

static int compare_name(const void *name, const void *element)
{
    return strcmp(name, (*(Volume__Directory *const *)element)->name);
}

/* Return the directory of a volume that has a record, or NULL. */
static const Volume__Directory *match_directory(struct comparison *c, const char *name)
{
    Volume__Directory **all = c->inventory->directories, **found = NULL;

    c->record_count++;
    if (c->inventory->n_directories > 0)
        found = bsearch(name, all, c->inventory->n_directories, sizeof(Volume__Directory *),
                        compare_name);
    if (!found)
        return NULL;
    c->has_record[found - all] = true;
    return *found;
}

static bool update_found(const struct comparison *c, Volume__Copy *copy,
                         const Volume__Directory *directory)
{
    bool changed = update_state(copy, true);

    changed |= update_size(copy, directory, c->now_ms);
    changed |= update_problem(copy, directory);
    changed |= update_use(copy, volume_users_find(&c->users, directory->name), c->now_ms);
    return changed;
}

static bool is_unused_claim(const struct comparison *c, const Volume__Volume *volume,
                            const Volume__Copy *copy)
{
    return copy->state == CLAIMED && !volume_users_find(&c->users, volume->name);
}

/* The disk may have been read before the claim's task wrote to it and stopped. So the claim is only
 * marked as empty. After that write, only a newer inventory counts, and can drop it. */
static bool update_absent(const struct comparison *c, const Volume__Volume *volume,
                          Volume__Copy *copy)
{
    if (!is_unused_claim(c, volume, copy) || copy->measured_ms != 0)
        return update_state(copy, false);
    copy->measured_ms = c->now_ms ? c->now_ms : 1;
    return true;
}

/* Return whether a copy without a directory needs no record. */
static bool is_gone(const struct comparison *c, const Volume__Volume *volume,
                    const Volume__Copy *copy)
{
    if (job_involves(volume->job, c->worker_seq))
        return false;
    if (is_unused_claim(c, volume, copy))
        return copy->measured_ms != 0;
    if (copy->state == POOLED)
        return !volume_users_find(&c->users, volume->name);
    return copy->state == SUPERSEDED || copy->state == REMOVING;
}

static int compare_record(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct comparison *c = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    const Volume__Directory *directory;
    int r = read_copy(txn, volume_seq, c->worker_seq, &volume, &copy);

    if (r < 0)
        return err_up(r);
    directory = match_directory(c, volume->name);
    /* A worker that joins may get a reader before it has reported the data that it brings. */
    if (directory && c->is_first && copy_is_blank(copy)) {
        copy->writes = VOLUME__WRITES__WRITES_UNKNOWN;
        add_edit(c->out, (struct copy_edit){.copy = steal(copy)});
        return WALK_CONTINUE;
    }
    if (copy->state == INCOMING || copy->changed_index > c->inventory->index ||
        (!directory && c->inventory->truncated))
        return WALK_CONTINUE;
    if (!directory && is_gone(c, volume, copy))
        add_edit(c->out, (struct copy_edit){.copy = steal(copy), .is_gone = true});
    else if (directory ? update_found(c, copy, directory) : update_absent(c, volume, copy))
        add_edit(c->out, (struct copy_edit){.copy = steal(copy)});
    return WALK_CONTINUE;
}

/* The limit also counts missing copies, so that changing names cannot add records without end. */
static void add_new_copies(struct comparison *c)
{
    for (size_t i = 0; i < c->inventory->n_directories; i++) {
        const Volume__Directory *directory = c->inventory->directories[i];
        Volume__Copy *copy;

        if (c->has_record[i] || c->record_count >= LIMIT_WORKER_VOLUMES)
            continue;
        c->record_count++;
        copy = (Volume__Copy *)message_new(&volume__copy__descriptor);
        copy->worker_seq = c->worker_seq;
        copy->created_ms = c->now_ms;
        update_found(c, copy, directory);
        add_edit(c->out, (struct copy_edit){.copy = copy, .new_name = mem_string(directory->name)});
    }
}

int inventory_compare(struct txn *txn, const State__Worker *worker,
                      const Volume__Inventory *inventory, uint64_t now_ms, struct copy_edits *out)
{
    struct comparison c = {worker->seq, inventory, now_ms, .out = out};
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster(txn, worker->cluster_seq, &cluster);

    if (r != 0 || cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return r < 0 ? err_up(r) : 0;
    r = table_has(txn, &volume_store_table, key_number(worker->seq));
    c.is_first = r == TABLE_ABSENT;
    if (r >= 0)
        r = volume_users_of_worker(txn, worker->seq, &c.users);
    if (r == 0)
        r = table_volumes_of_worker(txn, worker->seq, compare_record, &c);
    if (r == 0)
        add_new_copies(&c);
    volume_users_fini(&c.users);
    return err_up(r);
}

void copy_edits_fini(struct copy_edits *edits)
{
    for (size_t i = 0; i < edits->count; i++) {
        copy_record_free(edits->items[i].copy);
        free(edits->items[i].new_name);
    }
    free(edits->items);
    *edits = (struct copy_edits){0};
}

/* ---- what the tables expect */

struct expectation {
    uint64_t worker_seq;
    struct volume_users users; /* Read on demand, since few workers need them. */
    bool has_users;
    Volume__SyncResponse *response;
};

static bool depends_on_users(const Volume__Copy *copy)
{
    return copy->state == CLAIMED || copy->state == POOLED;
}

static void add_to_digest(struct expectation *e, const Volume__Volume *volume,
                          const Volume__Copy *copy)
{
    const struct volume_user *user =
        depends_on_users(copy) ? volume_users_find(&e->users, volume->name) : NULL;
    const uint64_t facts[] = {
        volume->seq,  copy->changed_index,       job_involves(volume->job, e->worker_seq),
        user != NULL, user && user->has_started, /* Then there is a new directory to report. */
    };

    e->response->digest = crc32c(e->response->digest, facts, sizeof facts);
}

static int expect_record(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct expectation *e = context;
    Volume__SyncResponse *response = e->response;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = read_copy(txn, volume_seq, e->worker_seq, &volume, &copy);

    if (r == 0 && depends_on_users(copy) && !e->has_users) {
        e->has_users = true;
        r = volume_users_of_worker(txn, e->worker_seq, &e->users);
    }
    if (r < 0)
        return err_up(r);
    add_to_digest(e, volume, copy);
    if (copy->changed_index > response->index)
        response->index = copy->changed_index;
    if (copy->state == REMOVING && !job_involves(volume->job, e->worker_seq))
        ADD(response, removals, mem_string(volume->name));
    return WALK_CONTINUE;
}

int inventory_expect(struct txn *txn, uint64_t worker_seq, Volume__SyncResponse *response)
{
    struct expectation e = {.worker_seq = worker_seq, .response = response};
    int r = table_volumes_of_worker(txn, worker_seq, expect_record, &e);

    volume_users_fini(&e.users);
    return err_up(r);
}
