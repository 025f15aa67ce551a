#include "server/worker/volumes/sync/listing.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/limits/volumes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/model/task/volume_name.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/limited_volume.h"
#include "storage/files/directory.h"

enum {
    FIRST_INTERVAL_MS = 2000,
    MAX_INTERVAL_MS = 5 * 60 * 1000,
    REST_FACTOR = 50,
    MEASURE_TIMEOUT_MS = 10 * 60 * 1000,
};

static int compare_names(const void *left, const void *right)
{
    const struct listed_volume *a = left, *b = right;

    return strcmp(a->name, b->name);
}

static struct listed_volume *find(const struct listing *listing, const char *name, uint64_t inode)
{
    const struct listed_volume key = {.name = (char *)name};
    struct listed_volume *found = NULL;

    if (listing->count > 0)
        found = bsearch(&key, listing->items, listing->count, sizeof key, compare_names);
    return found && found->inode == inode ? found : NULL;
}

static void free_items(struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++)
        free(listing->items[i].name);
    free(listing->items);
}

/* ---- reading */

/* The flags keep it from waiting for a file server that is mounted there. */
static int add_entry(const struct listing *old, DIR *dir, const char *name, struct listing *fresh)
{
    const int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
    const struct listed_volume *known;
    struct listed_volume item;
    struct statx st;

    if (statx(dirfd(dir), name, flags, STATX_TYPE | STATX_MODE | STATX_INO, &st) < 0)
        return errno == ENOENT ? 0 : err_new(-errno);
    if (!S_ISDIR(st.stx_mode) && !S_ISLNK(st.stx_mode) && !limited_volume_has_mode(st.stx_mode))
        return 0;
    fresh->is_truncated = fresh->count == LIMIT_WORKER_VOLUMES;
    if (fresh->is_truncated)
        return 0;
    known = find(old, name, st.stx_ino);
    item = known ? *known
                 : (struct listed_volume){.inode = st.stx_ino, .interval_ms = FIRST_INTERVAL_MS};
    item.name = mem_string(name);
    fresh->items = mem_resize(fresh->items, fresh->count + 1, sizeof item);
    fresh->items[fresh->count++] = item;
    return 0;
}

static int add_entries(const struct listing *old, bool is_encrypted, struct listing *fresh)
{
    scope(text_free) char *home = volume_home(old->dir, is_encrypted);
    scope(text_free) char *path = mem_format("%s/volumes", home);
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);

    for (const char *name; r == 0 && !fresh->is_truncated && (name = directory_read(dir, &r));)
        if (volume_name_is_valid(name) && volume_is_encrypted(name) == is_encrypted)
            r = add_entry(old, dir, name, fresh);
    return err_up(r);
}

int listing_read(struct listing *listing)
{
    struct listing fresh = {0};
    int r = add_entries(listing, false, &fresh);

    if (r == 0)
        r = add_entries(listing, true, &fresh);
    free_items(r < 0 ? &fresh : listing);
    if (r < 0)
        return err_up(r);
    if (fresh.count > 1)
        qsort(fresh.items, fresh.count, sizeof *fresh.items, compare_names);
    listing->items = fresh.items;
    listing->count = fresh.count;
    listing->is_truncated = fresh.is_truncated;
    return 0;
}

/* ---- measuring */

static void schedule(struct listed_volume *item, uint64_t now_ms, uint64_t took_ms)
{
    uint64_t rest_ms = REST_FACTOR * (took_ms < item->took_ms ? took_ms : item->took_ms);

    item->took_ms = took_ms;
    item->due_ms = now_ms + (rest_ms > item->interval_ms ? rest_ms : item->interval_ms);
    item->interval_ms *= 2;
    if (item->interval_ms > MAX_INTERVAL_MS)
        item->interval_ms = MAX_INTERVAL_MS;
}

static struct listed_volume *next_to_measure(const struct listing *listing)
{
    struct listed_volume *first = NULL;

    for (size_t i = 0; i < listing->count; i++)
        if (!first || listing->items[i].due_ms < first->due_ms)
            first = &listing->items[i];
    return first;
}

static void start_measuring(struct listing *listing, struct listed_volume *item, uint64_t now_ms)
{
    scope(text_free) char *home = volume_home_of(listing->dir, item->name);
    scope(text_free) char *path = mem_format("%s/volumes/%s", home, item->name);
    const char *const argv[] = {"du", "-s", "-x", "-k", "-H", path, NULL};

    if (chore_start(&listing->chore, NULL, argv) < 0) {
        schedule(item, now_ms, 0);
        return;
    }
    free(listing->measured_name);
    listing->measured_name = mem_string(item->name);
    listing->measured_inode = item->inode;
    listing->started_ms = now_ms;
}

/* du prints its sum even if files vanished while it ran, so its exit code does not matter. */
static void end_measuring(struct listing *listing, const char *line, uint64_t now_ms)
{
    struct listed_volume *item = find(listing, listing->measured_name, listing->measured_inode);
    uint64_t kib;

    if (!item)
        return;
    if (number_scan(line, 0, INT64_MAX >> 10, &kib)) {
        item->size_bytes = kib << 10;
        item->is_measured = true;
    }
    schedule(item, now_ms, now_ms - listing->started_ms);
}

bool listing_poll(struct listing *listing, uint64_t now_ms)
{
    char line[32];
    bool has_ended = listing->chore.pid && chore_poll(&listing->chore, line, sizeof line);
    struct listed_volume *next;

    if (has_ended)
        end_measuring(listing, line, now_ms);
    if (listing->chore.pid) {
        if (now_ms >= listing->started_ms + MEASURE_TIMEOUT_MS)
            chore_kill(&listing->chore);
        return false;
    }
    next = next_to_measure(listing);
    if (next && now_ms >= next->due_ms)
        start_measuring(listing, next, now_ms);
    return has_ended && !listing->chore.pid;
}

uint64_t listing_due_ms(const struct listing *listing)
{
    const struct listed_volume *next = next_to_measure(listing);

    if (listing->chore.pid)
        return 0;
    return next ? next->due_ms : UINT64_MAX;
}

void listing_fini(struct listing *listing)
{
    chore_fini(&listing->chore);
    free(listing->measured_name);
    free_items(listing);
}
