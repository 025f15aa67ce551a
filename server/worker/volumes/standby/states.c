#include "server/worker/volumes/standby/states.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/btrfs.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/system/clock.h"
#include "server/worker/leader_clock.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/standby/draft.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/store/store_image.h"
#include "server/worker/volumes/store/subvolume.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define MARKS     "%s/store/marks/%s"
#define MARK_KEPT "kept-%" PRIu64

#define MAX_HEADROOM_BYTES (UINT64_C(1) << 30)

enum {
    LOCK_POLL_MS = 10,
    HEADROOM_SHARE = 20, /* Of the disk. */
    SUBVOLUME_INODE = 256,
};

/* ---- marks */

uint64_t states_mark(const char *dir, const char *name, const char *mark)
{
    scope(text_free) char *path = mem_format(MARKS "/%s", dir, name, mark);
    char text[24] = "";

    return readlink(path, text, sizeof text - 1) > 0 ? number_prefix(text) : 0;
}

int states_set_mark(const char *dir, const char *name, const char *mark, uint64_t ms)
{
    scope(text_free) char *marks = mem_format(MARKS, dir, name);
    scope(text_free) char *path = mem_format("%s/%s", marks, mark);
    scope(text_free) char *fresh = mem_format("%s.new", path), *text = mem_format("%" PRIu64, ms);

    if (states_mark(dir, name, mark) == ms)
        return 0;
    if (ms == 0)
        return unlink(path) < 0 ? -errno : 0;
    (void)directory_make(marks);
    (void)unlink(fresh);
    if (symlink(text, fresh) < 0 || renameat2(AT_FDCWD, fresh, AT_FDCWD, path, 0) < 0)
        return -errno;
    return 0;
}

/* ---- one state */

char *state_path(const char *dir, const char *name, uint64_t ms)
{
    return mem_format(SNAPSHOT_STORE_STATES "/%s/%" PRIu64, dir, name, ms);
}

char *state_live_path(const char *dir, const char *name)
{
    return mem_format("%s/volumes/%s", dir, name);
}

bool state_read_info(const char *path, struct state_info *out)
{
    static const uint8_t no_id[STATE_ID_BYTES];
    scope(file_close) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct btrfs_ioctl_get_subvol_info_args info = {0};
    struct statx root;

    if (fd < 0 || statx(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &root) < 0 ||
        root.stx_ino != SUBVOLUME_INODE || ioctl(fd, BTRFS_IOC_GET_SUBVOL_INFO, &info) < 0)
        return false;
    out->is_received = memcmp(info.received_uuid, no_id, STATE_ID_BYTES) != 0;
    memcpy(out->id, out->is_received ? info.received_uuid : info.uuid, STATE_ID_BYTES);
    memcpy(out->uuid, info.uuid, STATE_ID_BYTES);
    memcpy(out->origin_uuid, info.parent_uuid, STATE_ID_BYTES);
    out->lineage = (uint64_t)root.stx_btime.tv_sec * 1000000000 + root.stx_btime.tv_nsec;
    out->created = info.otransid;
    out->created_ms = info.otime.sec * 1000 + info.otime.nsec / 1000000;
    out->changed = info.ctransid;
    return true;
}

bool state_is_received(const char *dir, const char *name, uint64_t ms)
{
    scope(text_free) char *path = state_path(dir, name, ms);
    struct state_info info;

    return state_read_info(path, &info) && info.is_received;
}

/* A snapshot is the last change of its transaction. */
bool state_is_current(const char *dir, const char *name, uint64_t ms, const char *live_path)
{
    scope(text_free) char *path = state_path(dir, name, ms);
    struct state_info live, state;

    return state_read_info(live_path, &live) && state_read_info(path, &state) &&
           memcmp(state.origin_uuid, live.uuid, STATE_ID_BYTES) == 0 &&
           live.changed <= state.created;
}

char *state_take(const char *dir, const char *name, uint64_t ms, const char *live_path)
{
    scope(text_free) char *parent = mem_format(SNAPSHOT_STORE_STATES "/%s", dir, name);
    scope(text_free) char *path = state_path(dir, name, ms);
    int r = access(parent, F_OK) == 0 ? 0 : directory_make(parent);

    if (r == 0)
        r = subvolume_snapshot(live_path, path, true);
    return r < 0 ? mem_format("cannot take a snapshot of %s: %s", name, strerror(-r)) : NULL;
}

char *state_keep(const char *dir, const char *name, uint64_t ms)
{
    return state_keep_since(dir, name, ms, leader_clock_ms(dir));
}

char *state_keep_since(const char *dir, const char *name, uint64_t ms, uint64_t since_ms)
{
    scope(text_free) char *mark = mem_format(MARK_KEPT, ms), *marks = mem_format(MARKS, dir, name);
    int r = states_set_mark(dir, name, mark, since_ms);

    if (r == 0)
        r = directory_sync(marks);
    return r < 0 ? mem_format("cannot keep a state of %s: %s", name, strerror(-r)) : NULL;
}

bool state_delete(const char *dir, const char *name, uint64_t ms)
{
    scope(text_free) char *path = state_path(dir, name, ms), *mark = mem_format(MARK_KEPT, ms);

    if (subvolume_delete(path) < 0 && access(path, F_OK) == 0)
        return false;
    (void)states_set_mark(dir, name, mark, 0);
    return true;
}

/* ---- a volume's states */

static int compare_times(const void *a, const void *b)
{
    const struct retained_state *first = a, *second = b;

    return (first->ms > second->ms) - (first->ms < second->ms);
}

/* Drafts are read second: a state that none hides by then was committed, or is gone. */
char *states_list(const char *dir, const char *name, struct states *out)
{
    scope(text_free) char *path = mem_format(SNAPSHOT_STORE_STATES "/%s", dir, name);
    scope(directory_close) DIR *entries = NULL;
    struct states found = {0};
    int r = directory_open(path, &entries);
    uint64_t ms;

    for (const char *entry; (entry = directory_read(entries, &r));) {
        if (!number_parse(entry, 1, INT64_MAX, &ms))
            continue;
        found.items = mem_grow(found.items, found.count, sizeof *found.items);
        found.items[found.count++] = (struct retained_state){.ms = ms};
    }
    if (r == 0 && found.count > 0) {
        qsort(found.items, found.count, sizeof *found.items, compare_times);
        r = draft_hide(dir, name, &found);
    }
    if (r < 0) {
        states_fini(&found);
        return mem_format("cannot list %s: %s", path, strerror(-r));
    }
    *out = found;
    return NULL;
}

void states_judge(const char *dir, const char *name, struct states *states)
{
    uint64_t shared_ms = states_mark(dir, name, MARK_SHARED);
    uint64_t sent_ms = states_mark(dir, name, MARK_SENT);

    for (size_t i = 0; i < states->count; i++) {
        struct retained_state *state = &states->items[i];
        scope(text_free) char *mark = mem_format(MARK_KEPT, state->ms);

        state->kept_ms = states_mark(dir, name, mark);
        state->is_shared = state->ms == shared_ms || state->ms == sent_ms;
    }
    retention_judge(states->items, states->count, states_mark(dir, name, MARK_UNORDERED),
                    leader_clock_ms(dir));
}

void states_fini(struct states *states)
{
    free(steal(states->items));
    states->count = 0;
}

uint64_t states_newest(const char *dir, const char *name)
{
    scope(states_fini) struct states states = {0};

    free(states_list(dir, name, &states));
    return states.count > 0 ? states.items[states.count - 1].ms : 0;
}

void states_prune(const char *dir, const char *name)
{
    scope(states_fini) struct states states = {0};

    free(states_list(dir, name, &states));
    states_judge(dir, name, &states);
    for (size_t i = 0; i < states.count; i++)
        if (states.items[i].reason == RETAIN_NOT)
            (void)state_delete(dir, name, states.items[i].ms);
}

/* ---- locks */

/* Return a descriptor, or -errno. */
static int lock_volume(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format(MARKS, dir, name);
    int r = access(path, F_OK) == 0 ? 0 : directory_make(path);
    int fd = r < 0 ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st;

    if (r == 0 && (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0 || fstat(fd, &st) < 0))
        r = -errno;
    else if (r == 0 && st.st_nlink == 0) /* Its last holder has removed it. */
        r = -EWOULDBLOCK;
    if (r == 0)
        return fd;
    file_close(fd);
    return r;
}

char *states_lock(const char *dir, char *const *names, size_t count, uint64_t wait_ms,
                  struct state_locks *out)
{
    uint64_t since_ms = clock_steady_ms();

    *out = (struct state_locks){mem_new_array(int, count + 1), 0};
    for (size_t i = 0; i < count; i++) {
        int fd;

        while ((fd = lock_volume(dir, names[i])) == -EWOULDBLOCK &&
               clock_steady_ms() - since_ms < wait_ms)
            poll(NULL, 0, LOCK_POLL_MS);
        if (fd == -EWOULDBLOCK)
            return mem_format("an earlier round of %s has not ended yet", names[i]);
        if (fd < 0)
            return mem_format("cannot lock the states of %s: %s", names[i], strerror(-fd));
        out->fds[out->count++] = fd;
        draft_undo(dir, names[i]);
    }
    return NULL;
}

void states_unlock(struct state_locks *locks)
{
    while (locks->count > 0)
        close(locks->fds[--locks->count]);
    free(steal(locks->fds));
}

void states_forget(const char *dir, const char *name)
{
    scope(text_free) char *states = mem_format(SNAPSHOT_STORE_STATES "/%s", dir, name);
    scope(text_free) char *marks = mem_format(MARKS, dir, name);

    if (rmdir(states) == 0 || errno == ENOENT)
        (void)tree_remove(marks);
}

/* ---- the store */

char *states_flush(const char *dir)
{
    scope(text_free) char *path = mem_format(STORE_PATH, dir);

    return states_flush_path(path);
}

char *states_flush_path(const char *path)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || syncfs(fd) < 0)
        return mem_format("cannot write %s to disk: %s", path, strerror(errno));
    return NULL;
}

uint64_t states_headroom_bytes(const char *dir)
{
    scope(text_free) char *path = mem_format(STORE_PATH, dir);
    struct statvfs disk; /* An image is as large as its disk. */

    if (statvfs(path, &disk) < 0)
        return MAX_HEADROOM_BYTES;
    return MIN((uint64_t)disk.f_blocks * disk.f_frsize / HEADROOM_SHARE, MAX_HEADROOM_BYTES);
}
