#include "scheduler/view/group_counts.h"

#include <stdlib.h>
#include <string.h>

#include "scheduler/view/view_internal.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/* Return the link to the worker's presence, or the one that ends its bucket. */
static uint32_t *link_to(const struct group_counts *group_counts, const struct worker *worker)
{
    uint32_t *link = &group_counts->buckets[seq_hash(worker->seq) & (group_counts->cap - 1)];

    while (*link && group_counts->presences[*link - 1].worker != worker)
        link = &group_counts->presences[*link - 1].next;
    return link;
}

static struct presence *append(struct group_counts *group_counts, struct presence presence)
{
    struct presence *added = &group_counts->presences[group_counts->count++];

    *added = presence;
    added->next = 0;
    *link_to(group_counts, presence.worker) = group_counts->count;
    return added;
}

static void clear(struct group_counts *group_counts)
{
    free(group_counts->presences);
    free(group_counts->buckets);
    *group_counts = (struct group_counts){0};
}

static void resize(struct group_counts *group_counts, uint32_t cap)
{
    struct group_counts old = *group_counts;

    *group_counts = (struct group_counts){.cap = cap};
    group_counts->presences = mem_new_array(struct presence, cap);
    group_counts->buckets = mem_new_array(uint32_t, cap);
    for (uint32_t i = 0; i < old.count; i++)
        append(group_counts, old.presences[i]);
    clear(&old);
}

struct presence *group_counts_on(const struct group_counts *group_counts,
                                 const struct worker *worker)
{
    uint32_t link = group_counts->count ? *link_to(group_counts, worker) : 0;

    return link ? &group_counts->presences[link - 1] : NULL;
}

struct presence *group_counts_hold(struct group_counts *group_counts, struct worker *worker)
{
    struct presence *presence = group_counts_on(group_counts, worker);

    if (!presence) {
        if (!group_counts->presences)
            resize(group_counts, 1);
        else if (group_counts->count == group_counts->cap)
            resize(group_counts, 2 * group_counts->cap);
        presence = append(group_counts, (struct presence){.worker = worker});
    }
    presence->refs++;
    return presence;
}

void group_counts_release(struct group_counts *group_counts, const struct worker *worker)
{
    uint32_t *link = link_to(group_counts, worker), gap = *link;
    struct presence *presence = &group_counts->presences[gap - 1], *last;

    if (--presence->refs > 0)
        return;
    must(presence->tasks + presence->leaving + presence->in_flight == 0);
    *link = presence->next;
    last = &group_counts->presences[--group_counts->count];
    if (last != presence) {
        *link_to(group_counts, last->worker) = gap;
        *presence = *last;
    }
    if (group_counts->count == 0)
        clear(group_counts);
}

struct task_group *task_group_hold(struct view *view, uint64_t cluster_seq, const char *name)
{
    struct task_group *task_group;
    char *key;

    if (!name || !*name)
        return NULL;
    key = mem_format("%llu/%s", (unsigned long long)cluster_seq, name);
    task_group = textmap_get(&view->task_groups, key);
    if (task_group) {
        free(key);
    } else {
        task_group = mem_new(struct task_group);
        task_group->key = key;
        task_group->name = strchr(key, '/') + 1;
        textmap_add(&view->task_groups, task_group->key, task_group);
    }
    task_group->refs++;
    return task_group;
}

void task_group_release(struct view *view, struct task_group *task_group)
{
    if (!task_group || --task_group->refs > 0)
        return;
    textmap_remove(&view->task_groups, task_group->key);
    must(task_group->group_counts.count == 0);
    free(task_group->key);
    free(task_group);
}
