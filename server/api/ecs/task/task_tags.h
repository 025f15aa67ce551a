/*
 * The tags of a new task: those in the request, those propagated from its task definition or
 * service, and the ECS-managed tags that name its cluster and service.
 *
 * Keys that start with "aws:" are reserved for ECS. Users cannot write them, and they do not count
 * towards the limit of 50 tags per resource.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"

/* A tag list; zero-initialized means empty. The tags are borrowed, and task_tags_fini() frees the
 * list. The struct must not move once it holds managed tags. */
struct task_tags {
    Ecs__Tag **items;
    size_t count;
    Ecs__Tag managed[2];
};

/* Add the tags whose keys are not in the list yet. */
void task_tags_add(struct task_tags *tags, size_t count, Ecs__Tag *const *more);

/* Add aws:ecs:clusterName and aws:ecs:serviceName. `service` is NULL for a standalone task. */
void task_tags_add_managed(struct task_tags *tags, const char *cluster, const char *service);

void task_tags_fini(struct task_tags *tags);

/* Return whether the key is reserved for ECS, ignoring case. */
bool tag_is_managed(const char *key);

/* Return how many of the tags count towards the limit of 50. */
size_t tags_counted(size_t count, Ecs__Tag *const *tags);

static inline void task_tags_fini_scoped(struct task_tags *tags)
{
    task_tags_fini(tags);
}
