#include "server/worker/volumes/sync/local_users.h"

#include <stdlib.h>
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
    uint64_t limit;          /* Unless it is 0, tasks with this size limit do not count. */
    const char *own_task_id; /* This task does not count. May be NULL. */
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

/* A host path may lead into the volume's directory. */
static bool is_reached_by_path(const Ecs__Volume *volume, const struct search *search)
{
    scope(text_free) char *path = mem_format("%s/volumes/%s", search->dir, search->volume);
    scope(text_free) char *own = realpath(path, NULL), *prefix = NULL, *named = NULL;
    scope(text_free) char *target = realpath(volume_directory(volume), NULL);

    if (!own || !target)
        return false;
    prefix = mem_format("%s/", own);
    named = mem_format("%s/", target);
    return text_starts_with(named, prefix);
}

static bool spec_uses(const Supervise__Spec *spec, const struct search *search)
{
    for (size_t i = 0; spec->definition && i < spec->definition->n_volumes; i++) {
        const Ecs__Volume *volume = spec->definition->volumes[i];
        scope(text_free) char *name = NULL;

        if (search->own_task_id && volume_directory(volume) && is_reached_by_path(volume, search))
            return true;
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

    if (search->is_used || text_equals(search->own_task_id, task_id) || has_stopped(path))
        return;
    r = task_dir_read_spec(path, &spec);
    search->is_used = r == 0 ? spec_uses(spec, search) : r != TASK_DIR_ABSENT;
    if (r == 0)
        supervise__spec__free_unpacked(spec, NULL);
}

static bool finds_user(struct search search)
{
    return task_dir_each(search.dir, check_task, &search) < 0 || search.is_used;
}

bool volume_is_used_here(const char *dir, const char *volume)
{
    return finds_user((struct search){.dir = dir, .volume = volume});
}

bool volume_has_other_limit_here(const char *dir, const char *volume, uint64_t limit)
{
    return finds_user((struct search){.dir = dir, .volume = volume, .limit = limit});
}

bool volume_has_other_user_here(const char *dir, const char *volume, const char *task_id)
{
    return finds_user((struct search){.dir = dir, .volume = volume, .own_task_id = task_id});
}

struct visit {
    const char *dir;
    char *const *volumes;
    size_t count;
    void (*each)(void *context, const Supervise__Spec *spec);
    void *context;
    bool is_complete;
};

static void visit_task(void *context, const char *task_id)
{
    struct visit *visit = context;
    scope(text_free) char *path = task_dir_path(visit->dir, task_id);
    Supervise__Spec *spec = NULL;
    int r = has_stopped(path) ? TASK_DIR_ABSENT : task_dir_read_spec(path, &spec);
    bool is_user = false;

    visit->is_complete &= r == 0 || r == TASK_DIR_ABSENT;
    if (r != 0)
        return;
    for (size_t i = 0; i < visit->count && !is_user; i++)
        is_user = spec_uses(spec, &(struct search){.volume = visit->volumes[i]});
    if (is_user)
        visit->each(visit->context, spec);
    supervise__spec__free_unpacked(spec, NULL);
}

bool volume_each_user(const char *dir, char *const *volumes, size_t count,
                      void (*each)(void *context, const Supervise__Spec *spec), void *context)
{
    struct visit visit = {dir, volumes, count, each, context, true};

    return task_dir_each(dir, visit_task, &visit) == 0 && visit.is_complete;
}
