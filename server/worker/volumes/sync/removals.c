#include "server/worker/volumes/sync/removals.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume_name.h"
#include "server/system/log.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/sync/local_users.h"
#include "storage/files/directory.h"

struct removal {
    char *name;
    char *aside;         /* The path to which it was renamed, or NULL. */
    const char *problem; /* Why it is still in place, a static string; or NULL. */
};

enum { TASK_ID_CHARS = 32 };

/* Return whether the name is NAME.TASK_ID, and that task has no supervisor to remove it. */
static bool is_abandoned_draft(const char *dir, const char *name)
{
    const char *dot = strrchr(name, '.');
    scope(text_free) char *task_path = NULL;

    if (*name == '.' || !dot || strlen(dot + 1) != TASK_ID_CHARS ||
        strspn(dot + 1, "0123456789abcdef") != TASK_ID_CHARS)
        return false;
    task_path = task_dir_path(dir, dot + 1);
    return task_dir_lock_holder(task_path) == 0;
}

static void discard_draft(struct removals *removals, const char *home, const char *path)
{
    scope(text_free) char *aside = NULL;
    struct stat st;

    if (lstat(path, &st) < 0)
        return;
    aside = mem_format("%s/volumes/" TRASH_PREFIX "%llu", home, (unsigned long long)st.st_ino);
    if (renameat2(AT_FDCWD, path, AT_FDCWD, aside, RENAME_NOREPLACE) == 0)
        trash_add(removals->trash, aside);
}

static int resume_in(struct removals *removals, const char *home)
{
    scope(text_free) char *path = mem_format("%s/volumes", home);
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);

    for (const char *name; (name = directory_read(dir, &r));) {
        scope(text_free) char *entry = mem_format("%s/%s", path, name);

        if (text_starts_with(name, TRASH_PREFIX))
            trash_add(removals->trash, entry);
        else if (is_abandoned_draft(removals->dir, name))
            discard_draft(removals, home, entry);
    }
    return err_up(r);
}

int removals_resume(struct removals *removals)
{
    scope(text_free) char *encrypted = volume_home(removals->dir, true);
    int r = resume_in(removals, removals->dir);

    return err_up(r < 0 ? r : resume_in(removals, encrypted));
}

/* Return NULL, or why the volume is still in place. */
static const char *move_aside(struct removals *removals, struct removal *removal)
{
    scope(text_free) char *home = volume_home_of(removals->dir, removal->name);
    scope(text_free) char *path = mem_format("%s/volumes/%s", home, removal->name);
    scope(text_free) char *aside = NULL, *new_path = NULL;
    const bool is_stored = snapshot_store_has_volume(home, removal->name);
    struct stat st;

    if (lstat(path, &st) < 0)
        return errno == ENOENT ? NULL : strerror(errno);
    if (S_ISLNK(st.st_mode) && !is_stored)
        return "it is a symbolic link: delete the link and its data by hand";
    if (volume_is_used_here(removals->dir, removal->name))
        return "a task on the worker still uses it";
    aside = mem_format("%s/volumes/%s%llu", home, is_stored ? TRASH_STORED_PREFIX : TRASH_PREFIX,
                       (unsigned long long)st.st_ino);
    new_path = is_stored ? mem_format("%s/%s", aside, removal->name) : mem_string(aside);
    if ((is_stored && mkdir(aside, 0700) < 0 && errno != EEXIST) ||
        renameat2(AT_FDCWD, path, AT_FDCWD, new_path, RENAME_NOREPLACE) < 0)
        return errno == EBUSY ? "it is a mount point: unmount it" : strerror(errno);
    log_info("volume.removed volume=%s", removal->name);
    trash_add(removals->trash, aside);
    free(removal->aside);
    removal->aside = steal(aside);
    return NULL;
}

/* Return the path under which an earlier order's files are being deleted, or NULL. */
static char *take_aside(struct removals *removals, const char *name)
{
    for (size_t i = 0; i < removals->count; i++)
        if (strcmp(removals->items[i].name, name) == 0)
            return steal(removals->items[i].aside);
    return NULL;
}

bool removals_execute(struct removals *removals, char *const *names, size_t count)
{
    struct removal *items = count ? mem_new_array(struct removal, count) : NULL;
    size_t valid_count = 0;
    bool is_blocked = false;

    for (size_t i = 0; i < count; i++) {
        struct removal *removal = &items[valid_count];

        if (!volume_name_is_valid(names[i]))
            continue;
        valid_count++;
        removal->name = mem_string(names[i]);
        removal->aside = take_aside(removals, names[i]);
        removal->problem = move_aside(removals, removal);
        is_blocked |= removal->problem != NULL;
    }
    removals_fini(removals);
    removals->items = items;
    removals->count = valid_count;
    return is_blocked;
}

/* Return the inventory's entry, which is inserted if necessary; or NULL if it is full. */
static Volume__Directory *entry_for(Volume__Inventory *inventory, const char *name)
{
    const size_t size = sizeof(Volume__Directory *);
    Volume__Directory **all = inventory->directories;
    size_t at = 0;

    while (at < inventory->n_directories && strcmp(all[at]->name, name) < 0)
        at++;
    if (at < inventory->n_directories && strcmp(all[at]->name, name) == 0)
        return all[at];
    if (inventory->n_directories == LIMIT_WORKER_VOLUMES)
        return NULL;
    all = inventory->directories = mem_resize(all, inventory->n_directories + 1, size);
    memmove(all + at + 1, all + at, (inventory->n_directories++ - at) * size);
    all[at] = (Volume__Directory *)message_new(&volume__directory__descriptor);
    all[at]->name = mem_string(name);
    return all[at];
}

void removals_report(const struct removals *removals, Volume__Inventory *inventory)
{
    for (size_t i = 0; i < removals->count; i++) {
        const struct removal *removal = &removals->items[i];
        const char *status = removal->problem;
        Volume__Directory *entry;

        if (!status && removal->aside)
            status = trash_status(removals->trash, removal->aside);
        entry = status ? entry_for(inventory, removal->name) : NULL;
        if (entry)
            entry->problem = mem_string(status);
    }
}

void removals_fini(struct removals *removals)
{
    for (size_t i = 0; i < removals->count; i++) {
        free(removals->items[i].name);
        free(removals->items[i].aside);
    }
    free(steal(removals->items));
    removals->count = 0;
}
