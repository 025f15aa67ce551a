/*
 * The shared volumes of a view, and the workers that have a copy of each.
 *
 * A volume that a deployment names has a record even before the tables have one. A change to a
 * volume queues the services that name it.
 */
#pragma once

#include <stdlib.h>

#include "scheduler/view/seqmap.h"
#include "scheduler/view/view.h"

struct deployment;
struct worker;

struct copy {
    uint64_t worker_seq;
    enum view_copy_state state;
    bool started_empty;
    uint64_t used_ms;
    char service[]; /* As in struct view_copy. */
};

struct volume {
    uint64_t seq; /* 0: the tables have no record. */
    uint64_t cluster_seq;
    char *key;        /* In view->volume_names. */
    const char *name; /* Points into `key`. */
    enum view_lock lock;
    bool is_pooled, resumes;
    struct seqmap copies; /* By worker seq. */
    struct seqmap users;  /* The deployments that name it, by their addresses. */
    uint64_t first_token; /* The flight that places its first task; may be over. */
};

/* The volumes of one task. The first `tying` decide where it runs. */
struct volume_set {
    struct volume **items;
    size_t count;
    size_t tying;
    /* For standalone tasks, which cannot wait for a home (home.h). */
    bool holds;        /* Workers without the data are excluded. */
    uint64_t home_seq; /* If not 0, all other workers are excluded. */
};

/* Replace the volumes that a deployment names. `from` is NULL when it is freed. */
void volumes_of_deployment(struct view *view, struct deployment *deployment,
                           const struct view_volumes *from);

/* Give a deployment its given policy, or VOLUMES_ANY if all its volumes are in the pool. */
void volumes_set_policy(struct deployment *deployment);

/* Return those of the named volumes that have a record. The caller frees the result's items. */
struct volume_set volumes_by_name(const struct view *view, const struct view_volumes *names);
/* The same for a member. The written volumes are its own, and only they tie it. */
struct volume_set volumes_of_member(const struct view *view, const struct deployment *deployment,
                                    uint32_t number);

static inline void volume_set_fini_scoped(struct volume_set *set)
{
    free(set->items);
}

/* Return the first volume that is locked, or NULL. */
const struct volume *volumes_locked(const struct volume_set *set);
/* Return the first volume that is not in the pool, or NULL. */
const struct volume *volumes_on_workers(const struct volume_set *set);
/* Return whether one of the volumes is in the pool, and the worker cannot use it. */
bool volumes_lack_pool(const struct volume_set *set, const struct worker *worker);
/* Return whether the worker has a directory of one of these names that no task may use. */
bool volumes_exclude(const struct volume_set *set, uint64_t worker_seq);
/* Return whether the set holds its tasks, and on another worker. */
bool volumes_are_elsewhere(const struct volume_set *set, uint64_t worker_seq);

void view_volumes_free(struct view *view);
