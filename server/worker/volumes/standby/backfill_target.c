#include "server/worker/volumes/standby/backfill_target.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/worker/leader_clock.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/standby/receiver.h"
#include "server/worker/volumes/store/subvolume.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define JAILS "%s/store/backfill"

/* Above the free space at which states are given up again (budget.h). */
enum { HEADROOM_FACTOR = 3 };

/* ---- which state */

/* Return the index of the first state that is not older. */
static size_t position_of(const struct states *states, uint64_t ms)
{
    size_t index = 0;

    while (index < states->count && states->items[index].ms < ms)
        index++;
    return index;
}

/* Return false if there is a state of that time already. */
static bool insert(struct states *states, const Volume__HeldState *offered)
{
    const size_t index = position_of(states, offered->ms), size = sizeof *states->items;

    if (index < states->count && states->items[index].ms == offered->ms)
        return false;
    states->items = mem_resize(states->items, states->count + 1, size);
    memmove(states->items + index + 1, states->items + index, (states->count++ - index) * size);
    states->items[index] = (struct retained_state){.ms = offered->ms, .kept_ms = offered->kept_ms};
    return true;
}

/* The states are judged together with this worker's, or it might delete one at once, and get it
 * again. */
const Volume__HeldState *backfill_choose(const char *dir, const Volume__RoundOffer *offer)
{
    const char *name = offer->volumes[0];
    const uint64_t copy_ms = states_mark(dir, name, MARK_SHARED);
    const Volume__HeldState *missing[LIMIT_HISTORY_STATES];
    scope(states_fini) struct states states = {0};
    scope(text_free) char *problem = states_list(dir, name, &states);
    size_t count = 0;

    states_judge(dir, name, &states);
    for (size_t i = 0; !problem && i < offer->n_earlier && count < LIMIT_HISTORY_STATES; i++)
        if (offer->earlier[i]->ms < copy_ms && insert(&states, offer->earlier[i]))
            missing[count++] = offer->earlier[i];
    retention_judge(states.items, states.count, 0, leader_clock_ms(dir));
    for (size_t i = 0; i < count; i++)
        if (retention_is_listed(&states.items[position_of(&states, missing[i]->ms)]))
            return missing[i];
    return NULL;
}

/* ---- receiving it */

/* The mark comes first, so that nothing prunes the state. */
char *backfill_receive(struct link *link, const char *dir, const char *name,
                       const Volume__HeldState *state, bool *out_has_refused)
{
    scope(text_free) char *jails = mem_format(JAILS, dir);
    scope(text_free) char *jail = mem_format("%s/%d", jails, (int)getpid());
    const struct receipt receipt = {dir, name, state->ms, jail,
                                    HEADROOM_FACTOR * states_headroom_bytes(dir)};
    scope(file_close) int lock =
        directory_make(jails) < 0 ? -1 : open(jails, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    char *problem;

    if (lock < 0 || flock(lock, LOCK_SH) < 0 || mkdir(jail, 0700) < 0)
        return mem_format("cannot create %s: %s", jail, strerror(errno));
    problem = file_systems_isolate_mounts();
    if (!problem && state->kept_ms)
        problem = state_keep_since(dir, name, state->ms, MIN(state->kept_ms, leader_clock_ms(dir)));
    if (!problem)
        problem = receiver_run(link, &receipt, out_has_refused);
    subvolume_delete_all(jail);
    return problem;
}

void backfill_sweep(const char *dir)
{
    scope(text_free) char *jails = mem_format(JAILS, dir);
    scope(directory_close) DIR *names = opendir(jails);

    if (!names || flock(dirfd(names), LOCK_EX | LOCK_NB) < 0)
        return;
    for (const char *name; (name = directory_read(names, NULL));) {
        scope(text_free) char *jail = mem_format("%s/%s", jails, name);

        subvolume_delete_all(jail);
    }
}
