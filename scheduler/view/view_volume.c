#include "scheduler/view/view_volume.h"

#include <inttypes.h>
#include <string.h>

#include "scheduler/view/view_internal.h"
#include "server/base/mem.h"
#include "server/model/task/member.h"

/* The caller frees the result. */
static char *key_of(uint64_t cluster_seq, const char *name, const char *member)
{
    return mem_format("%" PRIu64 "/%s%s%s", cluster_seq, name, *member ? "." : "", member);
}

/* Find the record, or create an empty one. */
static struct volume *volume_at(struct view *view, uint64_t cluster_seq, const char *name)
{
    scope(text_free) char *key = key_of(cluster_seq, name, "");
    struct volume *volume = textmap_get(&view->volume_names, key);

    if (volume)
        return volume;
    volume = mem_new(struct volume);
    volume->cluster_seq = cluster_seq;
    volume->name = strchr(key, '/') + 1;
    volume->key = steal(key);
    textmap_add(&view->volume_names, volume->key, volume);
    return volume;
}

static void clear_copies(struct volume *volume)
{
    struct copy *copy;

    for (size_t at = 0; (copy = seqmap_next(&volume->copies, &at));)
        free(copy);
    seqmap_fini(&volume->copies);
    volume->copies = (struct seqmap){0};
}

static void drop_if_unused(struct view *view, struct volume *volume)
{
    if (volume->seq || volume->users.count)
        return;
    textmap_remove(&view->volume_names, volume->key);
    clear_copies(volume);
    seqmap_fini(&volume->users);
    free(volume->key);
    free(volume);
}

/* Deployments name a member's volume without the suffix. */
static void queue_users(struct view *view, const struct volume *volume)
{
    scope(text_free) char *key = mem_format("%.*s", (int)strcspn(volume->key, "."), volume->key);
    const struct volume *named = textmap_get(&view->volume_names, key);
    struct deployment *deployment;

    for (size_t at = 0; named && (deployment = seqmap_next(&named->users, &at));) {
        volumes_set_policy(deployment);
        deployment->shortage.may_fit = true;
        work_queue_add(view, deployment->service);
    }
}

/* ---- records */

void view_put_volume(struct view *view, const struct view_volume *from)
{
    struct volume *volume = volume_at(view, from->cluster_seq, from->name);

    if (volume->seq != from->seq) {
        clear_copies(volume);
        seqmap_remove(&view->volumes, volume->seq);
        volume->seq = from->seq;
        seqmap_add(&view->volumes, volume->seq, volume);
    }
    volume->lock = from->lock;
    volume->is_pooled = from->is_pooled;
    volume->resumes = from->resumes;
    queue_users(view, volume);
}

void view_remove_volume(struct view *view, uint64_t volume_seq)
{
    struct volume *volume = seqmap_get(&view->volumes, volume_seq);

    if (!volume)
        return;
    seqmap_remove(&view->volumes, volume_seq);
    volume->seq = 0;
    volume->lock = VIEW_UNLOCKED;
    volume->is_pooled = volume->resumes = false;
    clear_copies(volume);
    queue_users(view, volume);
    drop_if_unused(view, volume);
}

void view_put_copy(struct view *view, uint64_t volume_seq, uint64_t worker_seq,
                   const struct view_copy *from)
{
    struct volume *volume = seqmap_get(&view->volumes, volume_seq);
    size_t name_size = from ? strlen(from->service) + 1 : 0;
    struct copy *copy;

    if (!volume)
        return;
    copy = seqmap_get(&volume->copies, worker_seq);
    seqmap_remove(&volume->copies, worker_seq);
    free(copy);
    queue_users(view, volume);
    if (!from)
        return;
    copy = mem_zeroed(1, sizeof *copy + name_size);
    *copy = (struct copy){worker_seq, from->state, from->started_empty, from->used_ms};
    memcpy(copy->service, from->service, name_size);
    seqmap_add(&volume->copies, worker_seq, copy);
}

void view_volumes_free(struct view *view)
{
    struct volume *volume;

    for (size_t at = 0; (volume = seqmap_next(&view->volumes, &at));) {
        volume->seq = 0;
        drop_if_unused(view, volume);
    }
    seqmap_fini(&view->volumes);
    textmap_fini(&view->volume_names);
}

/* ---- the volumes of tasks */

void volumes_of_deployment(struct view *view, struct deployment *deployment,
                           const struct view_volumes *from)
{
    struct volume_set *set = &deployment->volumes;
    const uintptr_t user = (uintptr_t)deployment;

    /* A deployment's definition, and so its list of names, never changes. */
    if (from && from->count == set->count)
        return;
    while (set->count > 0) {
        seqmap_remove(&set->items[--set->count]->users, user);
        drop_if_unused(view, set->items[set->count]);
    }
    free(set->items);
    *set = (struct volume_set){0};
    if (!from)
        return;
    set->items = mem_new_array(struct volume *, from->count);
    for (; set->count < from->count; set->count++) {
        set->items[set->count] = volume_at(view, from->cluster_seq, from->names[set->count]);
        seqmap_add(&set->items[set->count]->users, user, deployment);
    }
    set->tying = set->count;
    deployment->written_count = from->written_count;
}

/* A member writes to volumes of its own, which are never in the pool. */
void volumes_set_policy(struct deployment *deployment)
{
    bool is_free = deployment->volumes.count > 0 && !volumes_on_workers(&deployment->volumes) &&
                   !deployment->service->tags.members;

    view_deployment_policy(deployment, is_free ? VOLUMES_ANY : deployment->given_policy);
}

static void add_if_known(const struct view *view, struct volume_set *set, uint64_t cluster_seq,
                         const char *name, const char *member)
{
    scope(text_free) char *key = key_of(cluster_seq, name, member);
    struct volume *volume = textmap_get(&view->volume_names, key);

    if (volume)
        set->items[set->count++] = volume;
}

struct volume_set volumes_by_name(const struct view *view, const struct view_volumes *names)
{
    struct volume_set set = {.items = mem_new_array(struct volume *, names->count)};

    for (size_t i = 0; i < names->count; i++)
        add_if_known(view, &set, names->cluster_seq, names->names[i], "");
    set.tying = set.count;
    return set;
}

struct volume_set volumes_of_member(const struct view *view, const struct deployment *deployment,
                                    uint32_t number)
{
    const struct volume_set *named = &deployment->volumes;
    struct volume_set set = {.items = mem_new_array(struct volume *, named->count)};
    scope(text_free) char *member =
        named->count ? member_name(deployment->service->name, number) : NULL;

    for (size_t i = 0; i < named->count; i++) {
        bool is_own = i < deployment->written_count;

        add_if_known(view, &set, named->items[i]->cluster_seq, named->items[i]->name,
                     is_own ? member : "");
        if (is_own)
            set.tying = set.count;
    }
    return set;
}

const struct volume *volumes_locked(const struct volume_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->items[i]->lock != VIEW_UNLOCKED)
            return set->items[i];
    return NULL;
}

const struct volume *volumes_on_workers(const struct volume_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        if (!set->items[i]->is_pooled)
            return set->items[i];
    return NULL;
}

/* The managers do not track the volumes of tasks on another cluster's Fargate workers. */
bool volumes_lack_pool(const struct volume_set *set, const struct worker *worker)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->items[i]->is_pooled &&
            !(worker->pools_volumes && worker->cluster->seq == set->items[i]->cluster_seq))
            return true;
    return false;
}

bool volumes_exclude(const struct volume_set *set, uint64_t worker_seq)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct copy *copy = seqmap_get(&set->items[i]->copies, worker_seq);

        if (copy && copy->state == VIEW_COPY_RETIRED && !set->items[i]->is_pooled)
            return true;
    }
    return false;
}

/* A copy that started empty counts only if all have. */
static bool is_elsewhere(const struct volume *volume, uint64_t worker_seq)
{
    const struct copy *own = seqmap_get(&volume->copies, worker_seq), *copy;

    if (own && own->state != VIEW_COPY_USABLE)
        return true;
    for (size_t at = 0; (copy = seqmap_next(&volume->copies, &at));)
        if (copy->state != VIEW_COPY_RETIRED &&
            (!own || (own->started_empty && !copy->started_empty)))
            return true;
    return false;
}

bool volumes_are_elsewhere(const struct volume_set *set, uint64_t worker_seq)
{
    if (set->home_seq != 0)
        return worker_seq != set->home_seq;
    for (size_t i = 0; set->holds && i < set->count; i++)
        if (!set->items[i]->is_pooled && is_elsewhere(set->items[i], worker_seq))
            return true;
    return false;
}
