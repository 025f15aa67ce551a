#include "scheduler/view/group_counts.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "scheduler/view/view_internal.h"

void group_counts_init(struct group_counts *group_counts)
{
    *group_counts = (struct group_counts){0};
    list_init(&group_counts->presences);
}

void group_counts_fini(struct group_counts *group_counts)
{
    must(list_is_empty(&group_counts->presences));
    seqmap_fini(&group_counts->by_worker);
}

struct presence *group_counts_on(const struct group_counts *group_counts,
                                 const struct worker *worker)
{
    return seqmap_get(&group_counts->by_worker, worker->seq);
}

struct presence *group_counts_hold(struct group_counts *group_counts, struct worker *worker)
{
    struct presence *presence = group_counts_on(group_counts, worker);

    if (!presence) {
        presence = mem_new(struct presence);
        presence->worker = worker;
        list_append(&group_counts->presences, &presence->link);
        seqmap_add(&group_counts->by_worker, worker->seq, presence);
    }
    presence->refs++;
    return presence;
}

void group_counts_release(struct group_counts *group_counts, struct presence *presence)
{
    if (--presence->refs > 0)
        return;
    must(presence->tasks + presence->leaving + presence->in_flight == 0);
    seqmap_remove(&group_counts->by_worker, presence->worker->seq);
    list_remove(&presence->link);
    free(presence);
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
        group_counts_init(&task_group->group_counts);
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
    group_counts_fini(&task_group->group_counts);
    free(task_group->key);
    free(task_group);
}
