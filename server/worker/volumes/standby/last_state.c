#include "server/worker/volumes/standby/last_state.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/leader_clock.h"
#include "server/worker/volumes/standby/states.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/sync/local_users.h"
#include "server/worker/volumes/sync/trash.h"
#include "server/worker/volumes/written.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

/* ---- the time of the data */

/* The subvolume's own time of change would also count reads, and recovery after a power cut. */
static uint64_t written_ms(const char *dir, const char *path)
{
    struct state_info info;
    uint64_t ms = written_last_ms(path);

    if (state_read_info(path, &info))
        ms = MAX(ms, info.created_ms);
    return MIN(ms, leader_clock_ms(dir));
}

/* Return the time of the copy's newest state, or 0. A superseded copy does not stem from those that
 * its worker has received since, as the standby copy. `path` may be NULL. */
static uint64_t newest_of_copy(const char *dir, const char *name, const char *path)
{
    scope(states_fini) struct states states = {0};
    struct state_info copy, state;
    const bool has_copy = path && state_read_info(path, &copy);

    free(states_list(dir, name, &states));
    for (size_t i = states.count; i-- > 0;) {
        scope(text_free) char *its_path = state_path(dir, name, states.items[i].ms);

        if (!has_copy || !state_read_info(its_path, &state) || !state.is_received ||
            state.created < copy.created)
            return states.items[i].ms;
    }
    return 0;
}

/* Return the time for the volume's last state. That is `newest_ms` if its newest state has the
 * data, and no other volume of its group has needed a later one. */
static uint64_t needed_ms(const char *dir, const char *name, uint64_t newest_ms, const char *path)
{
    uint64_t ms = states_mark(dir, name, MARK_LAST), data_ms;

    if (!path || state_is_current(dir, name, newest_ms, path))
        return MAX(ms, newest_ms);
    data_ms = written_ms(dir, path);
    ms = MAX(ms, data_ms);
    ms = MAX(ms, newest_ms + 2); /* A round may be taking the one after the newest. */
    while (state_is_received(dir, name, ms))
        ms++;
    return ms;
}

/* ---- the group */

/* Return the path of the volume's data, which may wait for its deletion, or NULL. */
static char *find_data(const char *dir, const char *name)
{
    scope(text_free) char *volumes = mem_format("%s/volumes", dir);
    scope(text_free) char *live = state_live_path(dir, name);
    char *path = snapshot_store_resolve(dir, live);
    scope(directory_close) DIR *entries = path ? NULL : opendir(volumes);

    for (const char *entry; !path && (entry = directory_read(entries, NULL));) {
        scope(text_free) char *link = mem_format("%s/%s/%s", volumes, entry, name);

        if (text_starts_with(entry, TRASH_STORED_PREFIX))
            path = snapshot_store_resolve(dir, link);
    }
    return path;
}

/* A group is the volumes whose newest state is of the same round, since no order may be left. */
static bool is_in_group(const char *dir, const char *name, uint64_t newest_ms)
{
    scope(text_free) char *state = state_path(dir, name, newest_ms), *path = NULL;

    if (access(state, F_OK) < 0)
        return false;
    path = find_data(dir, name);
    return newest_of_copy(dir, name, path) == newest_ms;
}

/* Return the latest time that a volume of the group needs, and note it for the others. */
static uint64_t agree(const char *dir, const char *name, uint64_t newest_ms, uint64_t ms)
{
    scope(text_free) char *states = mem_format(SNAPSHOT_STORE_STATES, dir);
    scope(directory_close) DIR *entries = newest_ms ? opendir(states) : NULL;
    char **others = NULL;
    size_t count = 0;

    for (const char *other; (other = directory_read(entries, NULL));) {
        scope(text_free) char *path = NULL;
        uint64_t its_ms;

        if (strcmp(other, name) == 0 || !is_in_group(dir, other, newest_ms))
            continue;
        path = find_data(dir, other);
        its_ms = needed_ms(dir, other, newest_ms, path);
        ms = MAX(ms, its_ms);
        others = mem_grow(others, count, sizeof *others);
        others[count++] = mem_string(other);
    }
    for (size_t i = 0; i < count; i++) {
        (void)states_set_mark(dir, others[i], MARK_LAST, ms);
        free(others[i]);
    }
    free(others);
    return ms;
}

/* This does not take the volume's lock, which a first copy may hold for hours. The mark comes
 * first, so that nothing prunes the state. */
char *last_state_keep(const char *dir, const char *name, const char *live_path)
{
    scope(text_free) char *states = mem_format(SNAPSHOT_STORE_STATES, dir);
    scope(file_close) int fd = -1;
    char *problem = states_flush(dir);
    uint64_t newest_ms, ms;

    if (problem)
        return problem;
    (void)mkdir(states, 0700);
    fd = open(states, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || flock(fd, LOCK_EX) < 0)
        return mem_format("cannot lock %s: %s", states, strerror(errno));
    newest_ms = newest_of_copy(dir, name, live_path);
    ms = agree(dir, name, newest_ms, needed_ms(dir, name, newest_ms, live_path));
    problem = state_keep(dir, name, ms);
    return problem || ms == newest_ms ? problem : state_take(dir, name, ms, live_path);
}

/* Return whether the volume was not replaced since its newest state, and no task uses it. */
static bool is_at_rest(const char *dir, const char *name, uint64_t newest_ms, const char *live_path)
{
    scope(text_free) char *path = state_path(dir, name, newest_ms);
    struct state_info live, state;

    return state_read_info(live_path, &live) && state_read_info(path, &state) &&
           memcmp(state.origin_uuid, live.uuid, STATE_ID_BYTES) == 0 &&
           !volume_is_used_here(dir, name);
}

bool last_state_is_due(const char *dir, const char *name)
{
    scope(text_free) char *live_path = state_live_path(dir, name);
    const uint64_t newest_ms = newest_of_copy(dir, name, live_path);

    return is_at_rest(dir, name, newest_ms, live_path) &&
           (!state_is_current(dir, name, newest_ms, live_path) ||
            states_mark(dir, name, MARK_LAST) > newest_ms);
}

uint64_t last_state_note_superseded(const char *dir, const char *name)
{
    scope(text_free) char *live_path = state_live_path(dir, name);
    uint64_t since_ms, newest_ms;

    if (!snapshot_store_has_volume(dir, name))
        return 0;
    since_ms = states_mark(dir, name, MARK_SUPERSEDED);
    if (since_ms)
        return since_ms;
    newest_ms = newest_of_copy(dir, name, live_path);
    if (newest_ms)
        free(state_keep(dir, name, newest_ms));
    since_ms = leader_clock_ms(dir);
    (void)states_set_mark(dir, name, MARK_SUPERSEDED, since_ms);
    return since_ms;
}

/* The mark is read last: a volume that has left sets it before it takes its own state. */
static bool has_lost_member(const char *dir, char *const *names, size_t count, const char *name)
{
    scope(text_free) char *states = mem_format(SNAPSHOT_STORE_STATES, dir);
    scope(directory_close) DIR *entries = opendir(states);
    const uint64_t newest_ms = states_newest(dir, name);

    for (const char *other; (other = directory_read(entries, NULL));)
        if (!text_in_array(other, names, count) && is_in_group(dir, other, newest_ms))
            return true;
    return states_mark(dir, name, MARK_LAST) > newest_ms;
}

void last_state_follow_group(const char *dir, char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        scope(text_free) char *live_path = state_live_path(dir, names[i]);

        if (is_at_rest(dir, names[i], states_newest(dir, names[i]), live_path) &&
            has_lost_member(dir, names, count, names[i]))
            free(last_state_keep(dir, names[i], live_path));
    }
}
