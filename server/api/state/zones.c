#include "server/api/state/zones.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/outline.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/task/attributes.h"
#include "storage/record.h"

/* Field numbers in state.Worker, whose fields are packed in numeric order. */
enum { FIELD_STATUS = 4, FIELD_ZONE = 6 };

/* Return the index of the name, or the index at which to insert it. */
static size_t index_of(const struct zones *zones, const char *name)
{
    size_t at = 0;

    while (at < zones->count && strcmp(zones->names[at], name) < 0)
        at++;
    return at;
}

bool zones_have(const struct zones *zones, const char *name)
{
    size_t at = index_of(zones, name);

    return at < zones->count && strcmp(zones->names[at], name) == 0;
}

void zones_add(struct zones *zones, const char *name)
{
    size_t at = index_of(zones, name);

    if (at < zones->count && strcmp(zones->names[at], name) == 0)
        return;
    zones->names = mem_resize(zones->names, zones->count + 1, sizeof *zones->names);
    memmove(zones->names + at + 1, zones->names + at, (zones->count - at) * sizeof *zones->names);
    zones->names[at] = mem_string(name);
    zones->count++;
}

void zones_fini(struct zones *zones)
{
    for (size_t i = 0; i < zones->count; i++)
        free(zones->names[i]);
    free(zones->names);
    *zones = (struct zones){0};
}

void node_zones_fini(struct node_zones *zones)
{
    zones_fini(&zones->any);
    zones_fini(&zones->ipv6);
}

struct reading {
    struct zones *all;
    struct node_zones *balancing;
};

static int is_connected(struct txn *txn, uint64_t seq, bool *out)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker_usage(txn, seq, &usage);

    *out = r == 0 && usage->connected;
    return r < 0 ? err_up(r) : 0;
}

static void add_node(struct node_zones *zones, const State__Worker *node)
{
    zones_add(&zones->any, node->zone);
    if (render_attribute(node, BALANCER_IPV6_ATTRIBUTE))
        zones_add(&zones->ipv6, node->zone);
}

static int add_if_balancing(struct node_zones *balancing, struct txn *txn, uint64_t seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    bool connected = false;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (render_attribute(worker, BALANCER_ATTRIBUTE))
        r = is_connected(txn, seq, &connected);
    if (connected)
        add_node(balancing, worker);
    return err_up(r);
}

/* Return whether a packed worker may have the attribute, and its zone is not in the set yet. */
static bool may_add(const struct zones *zones, const char *zone, struct bytes worker,
                    const char *attribute)
{
    return !zones_have(zones, zone) &&
           memmem(worker.base, worker.len, attribute, strlen(attribute));
}

static bool may_add_node(const struct node_zones *zones, const char *zone, struct bytes worker)
{
    return may_add(&zones->any, zone, worker, BALANCER_ATTRIBUTE) ||
           may_add(&zones->ipv6, zone, worker, BALANCER_IPV6_ATTRIBUTE);
}

/* This runs for every worker on every read of a load balancer, so it avoids unpacking the record.
 */
static int each_worker(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct reading *reading = context;
    scope(text_free) char *zone = NULL;
    struct outline_member member;
    bool is_inactive = false;

    for (struct bytes left = value; !zone && outline_next(&left, &member);) {
        if (member.number == FIELD_STATUS)
            is_inactive = member.value == STATE__WORKER_STATUS__WORKER_INACTIVE;
        else if (member.number == FIELD_ZONE && member.content.len > 0)
            zone = memcpy(mem_zeroed(1, member.content.len + 1), member.content.base,
                          member.content.len);
    }
    if (!zone || is_inactive)
        return WALK_CONTINUE;
    zones_add(reading->all, zone);
    if (!reading->balancing || !may_add_node(reading->balancing, zone, value))
        return WALK_CONTINUE;
    return err_up(add_if_balancing(reading->balancing, txn, be64_get(key.base)));
}

static void add_zone(void *zones, const char *name)
{
    zones_add(zones, name);
}

int zones_read(struct txn *txn, struct zones *out, struct node_zones *out_balancing)
{
    struct reading reading = {out, out_balancing};
    int r =
        out_balancing ? TABLE_ABSENT : references_each_id(txn, WORKER_IS_IN_ZONE, add_zone, out);

    if (r != TABLE_ABSENT)
        return err_up(r);
    return err_up(record_walk(txn, TABLE_WORKER, &(struct key){0}, 0, each_worker, &reading));
}
