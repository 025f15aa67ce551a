#include "server/worker/volumes/sync/trash.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/runtime/tree.h"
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

static bool is_in_volumes(const char *path)
{
    return *path == '/' && strstr(path, "/volumes/.") != NULL;
}

int trash_main(int argc, char **argv)
{
    int r;

    if (argc != 2 || !is_in_volumes(argv[1])) {
        fputs("cais " TRASH_COMMAND ": this command is for a worker's internal use\n", stderr);
        return EXIT_FAILURE;
    }
    /* A power failure must not bring a part of the tree back under its former name. */
    r = directory_sync_parent(argv[1]);
    if (r == 0)
        r = tree_remove(argv[1]);
    if (r < 0)
        puts(r == -EBUSY ? "a file system is mounted in it: unmount that" : strerror(-r));
    return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
