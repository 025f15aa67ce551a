#include "server/worker/volumes/sync/local_users.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/volumes.h"

struct search {
    const char *dir;
    const char *volume;
    uint64_t limit; /* Unless it is 0, tasks with this size limit do not count. */
    bool is_used;
};

static bool is_mounted(const Supervise__Spec *spec, const Ecs__Volume *volume)
{
    for (size_t i = 0; i < spec->n_containers; i++) {
        const Ecs__ContainerDefinition *container = spec->containers[i]->definition;

        for (size_t j = 0; container && j < container->n_mount_points; j++)
            if (text_equals(container->mount_points[j]->source_volume, volume->name))
                return true;
    }
    return false;
}

static bool spec_uses(const Supervise__Spec *spec, const struct search *search)
{
    for (size_t i = 0; spec->definition && i < spec->definition->n_volumes; i++) {
        const Ecs__Volume *volume = spec->definition->volumes[i];
        scope(text_free) char *name = NULL;

        if (!volume_is_shared(volume) || !is_mounted(spec, volume) ||
            pool_volume_file_system(spec, volume->name))
            continue;
        name = volumes_stored_name(spec, volume);
        if (strcmp(name, search->volume) == 0 &&
            (search->limit == 0 || volume_size_limit(volume) != search->limit))
            return true;
    }
    return false;
}

static bool has_stopped(const char *path)
{
    Supervise__State *state;
    bool is_stopped;

    if (task_dir_read_state(path, &state) != 0)
        return false;
    is_stopped = state->report->state == STATE__TASK_STATE__TASK_STOPPED;
    supervise__state__free_unpacked(state, NULL);
    return is_stopped;
}

/* A directory without a spec is being created or deleted, and has no processes. */
static void check_task(void *context, const char *task_id)
{
    struct search *search = context;
    scope(text_free) char *path = task_dir_path(search->dir, task_id);
    Supervise__Spec *spec;
    int r;

    if (search->is_used || has_stopped(path))
        return;
    r = task_dir_read_spec(path, &spec);
    search->is_used = r == 0 ? spec_uses(spec, search) : r != TASK_DIR_ABSENT;
    if (r == 0)
        supervise__spec__free_unpacked(spec, NULL);
}

bool volume_is_used_here(const char *dir, const char *volume)
{
    return volume_has_other_limit_here(dir, volume, 0);
}

bool volume_has_other_limit_here(const char *dir, const char *volume, uint64_t limit)
{
    struct search search = {dir, volume, limit, false};

    return task_dir_each(dir, check_task, &search) < 0 || search.is_used;
}
