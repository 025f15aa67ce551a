#include "server/lab/network/processes/port_table.h"

#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"

enum { BUCKETS = 1024 };

struct row {
    struct list link;
    struct port_entry entry;
};

struct port_table {
    const struct layout *layout;
    const bool *is_off;
    struct list buckets[BUCKETS]; /* Indexed by port modulo BUCKETS. */
    size_t count;
};

static void erase(struct port_table *table, struct row *row)
{
    list_remove(&row->link);
    table->count--;
    free(row);
}

struct port_table *port_table_new(const struct layout *layout, const bool *is_off)
{
    struct port_table *table = mem_new(struct port_table);

    table->layout = layout;
    table->is_off = is_off;
    for (size_t i = 0; i < BUCKETS; i++)
        list_init(&table->buckets[i]);
    return table;
}

void port_table_free(struct port_table *table)
{
    for (size_t i = 0; table && i < BUCKETS; i++)
        list_each (link, &table->buckets[i])
            free(list_entry(link, struct row, link));
    free(table);
}

static bool covers(const struct port_entry *entry, const union endpoint *target)
{
    sa_family_t family = entry->at.any.sa_family;

    if (!endpoint_is_wildcard(&entry->at))
        return endpoint_equals(&entry->at, target);
    return endpoint_port(&entry->at) == endpoint_port(target) &&
           (family == target->any.sa_family || (family == AF_INET6 && !entry->is_v6_only));
}

/* Only load balancers share an address; in any other case the old socket must have been closed. */
static bool replaces(const struct port_entry *entry, const struct port_entry *old)
{
    if (entry->peer.kind == TRAFFIC_PEER_BALANCER && old->peer.kind == TRAFFIC_PEER_BALANCER)
        return entry->peer.node == old->peer.node && endpoint_equals(&entry->at, &old->at);
    return covers(entry, &old->at) || covers(old, &entry->at);
}

int port_table_add(struct port_table *table, const struct port_entry *entry)
{
    struct list *bucket = &table->buckets[endpoint_port(&entry->at) % BUCKETS];
    struct row added = {.entry = *entry}, *row;

    added.entry.at = endpoint_unmapped(entry->at);
    list_each (link, bucket) {
        row = list_entry(link, struct row, link);
        if (replaces(&added.entry, &row->entry))
            erase(table, row);
    }
    if (table->count == PORT_TABLE_MAX)
        return err_new(-ENOSPC);
    row = mem_new(struct row);
    *row = added;
    list_append(bucket, &row->link);
    table->count++;
    return 0;
}

void port_table_each(struct port_table *table,
                     void (*each)(void *context, struct port_entry *entry), void *context)
{
    for (size_t i = 0; i < BUCKETS; i++)
        list_each (link, &table->buckets[i])
            each(context, &list_entry(link, struct row, link)->entry);
}

void port_table_sweep(struct port_table *table)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        list_each (link, &table->buckets[i]) {
            struct row *row = list_entry(link, struct row, link);

            if (!table->is_off[row->entry.peer.node] && proc_state(&row->entry.owner) == PROC_GONE)
                erase(table, row);
        }
    }
}

static int rank_of(const struct port_table *table, size_t node, unsigned caller_zone)
{
    return table->is_off[node] ? 0 : table->layout->nodes[node].zone != caller_zone ? 1 : 2;
}

const struct traffic_peer *port_table_find(const struct port_table *table, union endpoint target,
                                           unsigned caller_zone)
{
    const struct traffic_peer *found = NULL;

    target = endpoint_unmapped(target);
    list_each (link, &table->buckets[endpoint_port(&target) % BUCKETS]) {
        const struct port_entry *entry = &list_entry(link, struct row, link)->entry;

        if (covers(entry, &target) && (!found || rank_of(table, entry->peer.node, caller_zone) >=
                                                     rank_of(table, found->node, caller_zone)))
            found = &entry->peer;
    }
    return found;
}
