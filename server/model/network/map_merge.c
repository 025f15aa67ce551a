#include "server/model/network/map_merge.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"
#include "server/model/network/map_scope.h"
#include "server/model/task/task_network.h"

void map_free(Network__Map *map)
{
    if (map)
        network__map__free_unpacked(map, NULL);
}

/* ---- validation */

static bool layout_is_valid(const Network__Layout *layout)
{
    for (size_t i = 1; i < layout->n_subnets; i++)
        if (strcmp(layout->subnets[i - 1]->id, layout->subnets[i]->id) >= 0)
            return false;
    for (size_t i = 1; i < layout->n_groups; i++)
        if (strcmp(layout->groups[i - 1]->id, layout->groups[i]->id) >= 0)
            return false;
    for (size_t i = 0; i < layout->n_nodes; i++)
        if (!layout->nodes[i]->attachment)
            return false;
    return layout->default_subnet != NULL;
}

bool map_is_valid(const Network__Map *map)
{
    if (!map->version || (map->layout ? !layout_is_valid(map->layout) : map->complete))
        return false;
    for (size_t i = 0; i < map->n_cohorts; i++)
        if (!map->cohorts[i]->attachment ||
            map->cohorts[i]->n_task_seqs != map->cohorts[i]->n_addresses)
            return false;
    for (size_t i = 0; i < map->n_peers; i++)
        if (!map->peers[i]->host || (i > 0 && map->peers[i - 1]->seq >= map->peers[i]->seq))
            return false;
    return map_scope_is_valid(map->version->scope) &&
           numbers_ascend(map->peers_gone, map->n_peers_gone);
}

/* ---- merging */

/* The subnet determines the VPC, so vpc_id is not compared. */
static int compare_attachments(const Network__Attachment *a, const Network__Attachment *b)
{
    int order = strcmp(a->subnet_id, b->subnet_id);

    if (order == 0)
        order = (a->n_group_ids > b->n_group_ids) - (a->n_group_ids < b->n_group_ids);
    for (size_t i = 0; i < a->n_group_ids && order == 0; i++)
        order = strcmp(a->group_ids[i], b->group_ids[i]);
    if (order == 0)
        order = a->public_address - b->public_address;
    return order != 0 ? order : a->ipv6 - b->ipv6;
}

static int compare_cohorts(const void *a, const void *b)
{
    return compare_attachments((*(Network__Cohort *const *)a)->attachment,
                               (*(Network__Cohort *const *)b)->attachment);
}

Network__Cohort *map_cohort(Network__Map *map, const Network__Attachment *attachment)
{
    size_t low = 0, high = map->n_cohorts;
    Network__Cohort *cohort;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = compare_attachments(map->cohorts[middle]->attachment, attachment);

        if (order == 0)
            return map->cohorts[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    cohort = (Network__Cohort *)message_new(&network__cohort__descriptor);
    cohort->attachment = (Network__Attachment *)message_copy(&attachment->base);
    map->cohorts = mem_resize(map->cohorts, map->n_cohorts + 1, sizeof *map->cohorts);
    memmove(map->cohorts + low + 1, map->cohorts + low,
            (map->n_cohorts++ - low) * sizeof *map->cohorts);
    map->cohorts[low] = cohort;
    return cohort;
}

static void cohort_remove(Network__Cohort *cohort, const Network__Map *change)
{
    size_t kept = 0;

    for (size_t i = 0; i < cohort->n_task_seqs; i++) {
        if (numbers_contain(change->tasks_gone, change->n_tasks_gone, cohort->task_seqs[i]))
            continue;
        cohort->task_seqs[kept] = cohort->task_seqs[i];
        cohort->addresses[kept++] = cohort->addresses[i];
    }
    cohort->n_task_seqs = cohort->n_addresses = kept;
}

static void cohort_append(Network__Cohort *cohort, const Network__Cohort *more)
{
    size_t before = cohort->n_task_seqs, count = before + more->n_task_seqs;

    if (count == before)
        return;
    cohort->task_seqs = mem_resize(cohort->task_seqs, count, sizeof *cohort->task_seqs);
    cohort->addresses = mem_resize(cohort->addresses, count, sizeof *cohort->addresses);
    memcpy(cohort->task_seqs + before, more->task_seqs, more->n_task_seqs * sizeof(uint64_t));
    memcpy(cohort->addresses + before, more->addresses, more->n_task_seqs * sizeof(uint32_t));
    cohort->n_task_seqs = cohort->n_addresses = count;
}

static void merge_cohorts(Network__Map *map, const Network__Map *change)
{
    size_t kept = 0;

    for (size_t i = 0; i < map->n_cohorts && change->n_tasks_gone > 0; i++)
        cohort_remove(map->cohorts[i], change);
    for (size_t i = 0; i < change->n_cohorts; i++)
        cohort_append(map_cohort(map, change->cohorts[i]->attachment), change->cohorts[i]);
    for (size_t i = 0; i < map->n_cohorts; i++) {
        if (map->cohorts[i]->n_task_seqs > 0 &&
            map_scope_selects(map->version->scope, map->cohorts[i]->attachment))
            map->cohorts[kept++] = map->cohorts[i];
        else
            message_free(&map->cohorts[i]->base);
    }
    map->n_cohorts = kept;
}

/* Takes ownership of the peers in `change`. */
static void merge_peers(Network__Map *map, Network__Map *change)
{
    Network__Peer **peers = mem_new_array(Network__Peer *, map->n_peers + change->n_peers + 1);
    size_t count = 0, next = 0;

    for (size_t i = 0; i < map->n_peers; i++) {
        Network__Peer *old = map->peers[i];

        while (next < change->n_peers && change->peers[next]->seq <= old->seq)
            peers[count++] = change->peers[next++];
        if ((count > 0 && peers[count - 1]->seq == old->seq) ||
            numbers_contain(change->peers_gone, change->n_peers_gone, old->seq))
            message_free(&old->base);
        else
            peers[count++] = old;
    }
    while (next < change->n_peers)
        peers[count++] = change->peers[next++];
    change->n_peers = 0;
    free(map->peers);
    map->peers = peers;
    map->n_peers = count;
}

bool map_merge(Network__Map **map, Network__Map *response)
{
    scope(map_free) Network__Map *change = response;

    if (response->complete) {
        if (change->n_cohorts > 1)
            qsort(change->cohorts, change->n_cohorts, sizeof(void *), compare_cohorts);
        map_free(*map);
        *map = steal(change);
        return true;
    }
    if (!*map)
        return false;
    message_free(&(*map)->version->base);
    (*map)->version = steal(change->version);
    if (change->layout) {
        message_free(&(*map)->layout->base);
        (*map)->layout = steal(change->layout);
    }
    numbers_sort(change->tasks_gone, change->n_tasks_gone);
    merge_cohorts(*map, change);
    merge_peers(*map, change);
    return true;
}

/* ---- lookups */

const Network__Peer *map_peer(const Network__Map *map, const char *worker_id)
{
    for (size_t i = 0; i < map->n_peers; i++)
        if (strcmp(map->peers[i]->worker_id, worker_id) == 0)
            return map->peers[i];
    return NULL;
}

static int compare_group(const void *id, const void *item)
{
    return strcmp(id, (*(Network__Group *const *)item)->id);
}

const Network__Group *layout_group(const Network__Layout *layout, const char *id)
{
    Network__Group **found = layout->n_groups ? bsearch(id, layout->groups, layout->n_groups,
                                                        sizeof *found, compare_group)
                                              : NULL;

    return found ? *found : NULL;
}

static int compare_subnet(const void *id, const void *item)
{
    return strcmp(id, (*(Network__Subnet *const *)item)->id);
}

const Network__Subnet *layout_subnet(const Network__Layout *layout,
                                     const Network__Attachment *attachment)
{
    Network__Subnet **found = layout->n_subnets
                                  ? bsearch(attachment->subnet_id, layout->subnets,
                                            layout->n_subnets, sizeof *found, compare_subnet)
                                  : NULL;

    if (found)
        return *found;
    return vpc_id_is_user_created(attachment->subnet_id) ? NULL : layout->default_subnet;
}
