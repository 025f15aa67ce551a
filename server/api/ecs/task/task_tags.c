#include "server/api/ecs/task/task_tags.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"

static bool has_key(const struct task_tags *tags, const char *key)
{
    for (size_t i = 0; i < tags->count; i++)
        if (strcmp(tags->items[i]->key, key) == 0)
            return true;
    return false;
}

void task_tags_add(struct task_tags *tags, size_t count, Ecs__Tag *const *more)
{
    tags->items = mem_resize(tags->items, tags->count + count, sizeof(Ecs__Tag *));
    for (size_t i = 0; i < count; i++)
        if (more[i]->key && !has_key(tags, more[i]->key))
            tags->items[tags->count++] = more[i];
}

void task_tags_add_managed(struct task_tags *tags, const char *cluster, const char *service)
{
    static char cluster_key[] = "aws:ecs:clusterName", service_key[] = "aws:ecs:serviceName";
    Ecs__Tag *const managed[] = {&tags->managed[0], &tags->managed[1]};

    ecs__tag__init(managed[0]);
    managed[0]->key = cluster_key;
    managed[0]->value = (char *)cluster;
    ecs__tag__init(managed[1]);
    managed[1]->key = service_key;
    managed[1]->value = (char *)service;
    task_tags_add(tags, service ? 2 : 1, managed);
}

void task_tags_fini(struct task_tags *tags)
{
    free(tags->items);
    *tags = (struct task_tags){0};
}

bool tag_is_managed(const char *key)
{
    return strncasecmp(key, "aws:", 4) == 0;
}

size_t tags_counted(size_t count, Ecs__Tag *const *tags)
{
    size_t counted = 0;

    for (size_t i = 0; i < count; i++)
        counted += !tags[i]->key || !tag_is_managed(tags[i]->key);
    return counted;
}
