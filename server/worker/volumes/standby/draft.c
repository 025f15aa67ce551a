#include "server/worker/volumes/standby/draft.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/store/subvolume.h"
#include "storage/files/directory.h"

#define DRAFTS "%s/store/drafts"

/* A committed draft's name starts with no time, so it hides nothing. */
static char *root_of(const struct round_draft *draft, bool is_committed)
{
    return mem_format(DRAFTS "/%s%" PRIu64 ".%d", draft->dir, is_committed ? "done-" : "",
                      draft->ms, (int)getpid());
}

char *draft_path(const struct round_draft *draft, const char *name)
{
    scope(text_free) char *root = root_of(draft, false);

    return mem_format("%s/%s", root, name);
}

static bool make_directory(const char *path)
{
    return mkdir(path, 0700) == 0 || errno == EEXIST;
}

/* Nothing is synced here: a snapshot commits all earlier changes with itself. */
char *draft_begin(const struct round_draft *draft)
{
    scope(text_free) char *drafts = mem_format(DRAFTS, draft->dir), *root = root_of(draft, false);
    scope(text_free) char *states = mem_format(SNAPSHOT_STORE_STATES, draft->dir);
    bool is_made = make_directory(drafts) && make_directory(root) && make_directory(states);

    for (size_t i = 0; is_made && i < draft->count; i++) {
        scope(text_free) char *path = draft_path(draft, draft->names[i]);
        scope(text_free) char *own = mem_format("%s/%s", states, draft->names[i]);

        is_made = make_directory(own) && make_directory(path);
    }
    return is_made ? NULL : mem_format("cannot create %s: %s", root, strerror(errno));
}

static char *commit(const struct round_draft *draft)
{
    scope(text_free) char *from = root_of(draft, false), *to = root_of(draft, true);
    int r = renameat2(AT_FDCWD, from, AT_FDCWD, to, 0) < 0 ? -errno : directory_sync_parent(to);

    return r < 0 ? mem_format("cannot commit %s: %s", from, strerror(-r)) : NULL;
}

char *draft_end(const struct round_draft *draft, char *problem)
{
    if (!problem)
        problem = commit(draft);
    for (size_t i = 0; i < draft->count; i++)
        draft_undo(draft->dir, draft->names[i]);
    return problem;
}

static void hide(struct states *states, uint64_t ms)
{
    size_t count = 0;

    for (size_t i = 0; i < states->count; i++)
        if (states->items[i].ms != ms)
            states->items[count++] = states->items[i];
    states->count = count;
}

int draft_hide(const char *dir, const char *name, struct states *states)
{
    scope(text_free) char *path = mem_format(DRAFTS, dir);
    scope(directory_close) DIR *drafts = NULL;
    int r = directory_open(path, &drafts);

    for (const char *entry; (entry = directory_read(drafts, &r));) {
        scope(text_free) char *part = mem_format("%s/%s/%s", path, entry, name);

        if (access(part, F_OK) == 0 || errno != ENOENT)
            hide(states, number_prefix(entry));
    }
    return r;
}

void draft_undo(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format(DRAFTS, dir);
    scope(directory_close) DIR *drafts = opendir(path);

    for (const char *entry; (entry = directory_read(drafts, NULL));) {
        scope(text_free) char *root = mem_format("%s/%s", path, entry);
        scope(text_free) char *part = mem_format("%s/%s", root, name);
        uint64_t ms = number_prefix(entry);

        if (access(part, F_OK) < 0 || (ms > 0 && !state_delete(dir, name, ms)))
            continue;
        subvolume_delete_all(part);
        (void)rmdir(root);
    }
}
