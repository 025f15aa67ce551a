#include "server/worker/volumes/standby/capture.h"

#include <sys/param.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/worker/leader_clock.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/rebuild.h"
#include "server/worker/volumes/standby/draft.h"
#include "server/worker/volumes/standby/freeze.h"
#include "server/worker/volumes/store/snapshot_store.h"

static bool has_directory(const char *dir, const char *name)
{
    scope(text_free) char *home = volume_home_of(dir, name);
    scope(text_free) char *path = state_live_path(home, name);
    struct stat st;

    return lstat(path, &st) == 0;
}

static char *outside_store(struct capture *capture, const char *name)
{
    scope(text_free) char *obstacle = snapshot_store_obstacle(capture->dir);
    scope(text_free) char *path = state_live_path(capture->dir, name);

    if (obstacle)
        return mem_format("its worker cannot take snapshots: %s", obstacle);
    if (rebuild_is_elsewhere(capture->dir, path))
        return mem_format("%s is a symbolic link, or has a mount point: for snapshots, make it a "
                          "plain directory",
                          path);
    capture->is_outside_store = true;
    return mem_format("%s is not in its worker's store yet", name);
}

/* The others go on without a missing volume, which may have moved ahead of them. */
char *capture_init(struct capture *out, const char *dir, const Volume__StandbyOrder *order)
{
    *out = (struct capture){dir, mem_new_array(char *, order->n_volumes + 1), 0, false};
    for (size_t i = 0; i < order->n_volumes; i++)
        if (has_directory(dir, order->volumes[i]))
            out->names[out->count++] = order->volumes[i];
    for (size_t i = 0; i < out->count; i++)
        if (!snapshot_store_has_volume(dir, out->names[i]))
            return outside_store(out, out->names[i]);
    return out->count > 0 ? NULL : mem_string("the volume has no directory on its worker");
}

void capture_fini(struct capture *capture)
{
    free(steal(capture->names));
}

static bool is_as_in(const struct capture *capture, uint64_t ms)
{
    for (size_t i = 0; i < capture->count; i++) {
        scope(text_free) char *live = state_live_path(capture->dir, capture->names[i]);

        if (!state_is_current(capture->dir, capture->names[i], ms, live))
            return false;
    }
    return true;
}

static uint64_t newest_ms(const struct capture *capture)
{
    uint64_t newest = 0;

    for (size_t i = 0; i < capture->count; i++) {
        uint64_t ms = states_newest(capture->dir, capture->names[i]);

        newest = MAX(newest, ms);
    }
    return newest;
}

uint64_t capture_current_ms(const struct capture *capture)
{
    uint64_t ms = newest_ms(capture);

    return is_as_in(capture, ms) ? ms : 0;
}

static char *take_snapshots(const void *context)
{
    const struct round_draft *draft = context;
    char *problem = NULL;

    for (size_t i = 0; !problem && i < draft->count; i++) {
        scope(text_free) char *live = state_live_path(draft->dir, draft->names[i]);

        problem = state_take(draft->dir, draft->names[i], draft->ms, live);
    }
    return problem;
}

/* If a task ran meanwhile, the snapshots are of one instant only if it wrote nothing. */
static char *take_together(const struct capture *capture, const struct round_draft *draft)
{
    bool was_still = false;
    char *problem =
        freeze_during(draft->dir, draft->names, draft->count, take_snapshots, draft, &was_still);

    if (!problem && !was_still)
        problem = states_flush(draft->dir);
    if (problem || was_still || is_as_in(capture, draft->ms))
        return problem;
    return mem_string("a task that writes to these volumes could not be paused for their "
                      "snapshots: that needs containers, or cgroup v2");
}

char *capture_take(const struct capture *capture, uint64_t after_ms, uint64_t *out_ms)
{
    uint64_t own_ms = newest_ms(capture), now_ms = leader_clock_ms(capture->dir);
    uint64_t last_ms = MAX(own_ms, after_ms);
    const struct round_draft draft = {capture->dir, capture->names, capture->count,
                                      MAX(now_ms, last_ms + 1)};
    char *problem = draft_begin(&draft);

    if (!problem)
        problem = draft.count > 1 ? take_together(capture, &draft) : take_snapshots(&draft);
    problem = draft_end(&draft, problem);
    if (!problem)
        *out_ms = draft.ms;
    return problem;
}
