#include "server/worker/volumes/sync/trash.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/standby/last_state.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/sync/chore.h"
#include "storage/files/directory.h"

enum { FIRST_RETRY_MS = 1000, MAX_RETRY_MS = 5 * 60 * 1000, PROBLEM_BYTES = 100 };

struct item {
    struct list link;
    char *path;
    char problem[PROBLEM_BYTES];
    uint64_t due_ms, retry_ms;
};

struct trash {
    struct list items;
    struct item *current; /* The one that `chore` is deleting, or NULL. */
    struct chore chore;
};

static struct item *item_of(struct list *link)
{
    return list_entry(link, struct item, link);
}

static void item_free(struct item *item)
{
    list_remove(&item->link);
    free(item->path);
    free(item);
}

struct trash *trash_new(void)
{
    struct trash *trash = mem_new(struct trash);

    list_init(&trash->items);
    return trash;
}

void trash_free(struct trash *trash)
{
    if (!trash)
        return;
    chore_fini(&trash->chore);
    list_each (link, &trash->items)
        item_free(item_of(link));
    free(trash);
}

const char *trash_status(const struct trash *trash, const char *path)
{
    list_each (link, &trash->items)
        if (strcmp(item_of(link)->path, path) == 0)
            return item_of(link)->problem;
    return NULL;
}

void trash_add(struct trash *trash, const char *path)
{
    struct item *item;

    if (trash_status(trash, path))
        return;
    item = mem_new(struct item);
    item->path = mem_string(path);
    item->retry_ms = FIRST_RETRY_MS;
    list_append(&trash->items, &item->link);
}

/* The disk, not the process, says whether the tree is gone. */
static void end_attempt(struct item *item, const char *problem, uint64_t now_ms)
{
    struct stat st;

    if (lstat(item->path, &st) < 0 && errno == ENOENT) {
        item_free(item);
        return;
    }
    if (strcmp(item->problem, problem) != 0)
        log_warning("volume.delete_failed path=\"%s\" error=\"%s\"", item->path, problem);
    snprintf(item->problem, sizeof item->problem, "%s", problem);
    item->due_ms = now_ms + item->retry_ms;
    item->retry_ms = item->retry_ms < MAX_RETRY_MS / 2 ? 2 * item->retry_ms : MAX_RETRY_MS;
}

/* Return whether an attempt has ended at once. */
static bool start_next(struct trash *trash, uint64_t now_ms)
{
    list_each (link, &trash->items) {
        struct item *item = item_of(link);
        const char *const argv[] = {"cais", TRASH_COMMAND, item->path, NULL};
        int r;

        if (now_ms < item->due_ms)
            continue;
        r = chore_start(&trash->chore, SPAWN_SELF, argv);
        if (r < 0)
            end_attempt(item, strerror(-r), now_ms);
        else
            trash->current = item;
        return r < 0;
    }
    return false;
}

bool trash_poll(struct trash *trash, uint64_t now_ms)
{
    char problem[PROBLEM_BYTES];

    if (!trash->current)
        return start_next(trash, now_ms);
    if (!chore_poll(&trash->chore, problem, sizeof problem))
        return false;
    end_attempt(steal(trash->current), *problem ? problem : "the deletion was interrupted", now_ms);
    return true;
}

uint64_t trash_due_ms(const struct trash *trash)
{
    uint64_t due_ms = trash->current ? 0 : UINT64_MAX;

    list_each (link, &trash->items)
        if (item_of(link)->due_ms < due_ms)
            due_ms = item_of(link)->due_ms;
    return due_ms;
}

/* ---- the process */

/* Return the last "/volumes/." in an absolute path, or NULL. */
static const char *find_volumes(const char *path)
{
    const char *last = NULL;

    for (const char *at = path; *path == '/' && (at = strstr(at, "/volumes/.")); at++)
        last = at;
    return last;
}

/* Deleting a volume must work on a full disk, so it then leaves no state. */
static char *keep_last_state(const char *dir, const char *name, const char *subvolume)
{
    char *problem = snapshot_store_open(dir);

    if (problem || (access(subvolume, F_OK) < 0 && errno == ENOENT))
        return problem;
    problem = last_state_keep(dir, name, subvolume);
    if (problem && text_ends_with(problem, strerror(ENOSPC)))
        free(steal(problem));
    return problem;
}

static char *remove_subvolumes(const char *dir, const char *path, bool keeps_states)
{
    scope(directory_close) DIR *links = NULL;
    char *problem = NULL;
    int r = directory_open(path, &links);

    for (const char *name; !problem && (name = directory_read(links, &r));) {
        scope(text_free) char *link = mem_format("%s/%s", path, name);
        scope(text_free) char *subvolume = snapshot_store_resolve(dir, link);

        if (subvolume && keeps_states)
            problem = keep_last_state(dir, name, subvolume);
        if (subvolume && !problem)
            problem = snapshot_store_remove(dir, link);
    }
    return r < 0 && !problem ? mem_string(strerror(-r)) : problem;
}

/* Return NULL, or an error message that the caller frees. */
static char *purge(const char *path, const char *volumes)
{
    scope(text_free) char *dir = mem_format("%.*s", (int)(volumes - path), path);
    scope(text_free) char *subvolume = snapshot_store_resolve(dir, path);
    const bool is_stored = text_starts_with(volumes, "/volumes/" TRASH_STORED_PREFIX);
    char *problem = NULL;
    /* A power failure must not bring a part of the tree back under its former name. */
    int r = directory_sync_parent(path);

    if (r == 0 && (is_stored || text_starts_with(volumes, "/volumes/.jobs/")))
        problem = remove_subvolumes(dir, path, is_stored);
    else if (r == 0 && subvolume)
        problem = snapshot_store_remove(dir, path);
    if (r == 0 && !problem)
        r = tree_remove(path);
    if (r == 0)
        return problem;
    return mem_string(r == -EBUSY ? "a file system is mounted in it: unmount that" : strerror(-r));
}

int trash_main(int argc, char **argv)
{
    const char *volumes = argc == 2 ? find_volumes(argv[1]) : NULL;
    scope(text_free) char *problem = NULL;

    if (!volumes) {
        fputs("cais " TRASH_COMMAND ": this command is for a worker's internal use\n", stderr);
        return EXIT_FAILURE;
    }
    problem = purge(argv[1], volumes);
    if (problem)
        puts(problem);
    return problem ? EXIT_FAILURE : EXIT_SUCCESS;
}
