/*
 * An in-memory copy of all network resources. Resources refer to each other in many ways and quotas
 * keep their number small, so each request reads them all instead of maintaining indexes.
 *
 * Only security group rules are numerous. They stay packed, and are not among the items, until
 * their group is needed (records.h).
 *
 * The default VPC exists without records until the first change, which writes it along with the
 * rest. It has a default subnet in each zone that has workers.
 *
 * Everything is allocated in the inventory's arena. So messages may share strings and submessages
 * with each other and with the request, nothing is freed individually, and anything that outlives
 * the inventory must be copied.
 */
#pragma once

#include <string.h>

#include "proto/codec/arena.h"
#include "proto/state.pb-c.h"
#include "proto/vpc.pb-c.h"
#include "server/api/ec2/inventory/kinds.h"
#include "server/api/state/zones.h"

/* Must be zero-initialized. */
struct inventory {
    struct arena arena;
    const State__Settings *settings;
    Vpc__Resource **items; /* Sorted by id. */
    size_t count;
    struct resource_record *records; /* The stored records, sorted by id. */
    size_t record_count;
    bool is_damaged;    /* A record could not be unpacked. */
    struct zones zones; /* Set by inventory_add_zones(). */
};

/* Read only the stored records. Borrows `settings` (records.c). */
int inventory_read_records(struct inventory *inventory, struct txn *txn,
                           const State__Settings *settings);
/* Add the default VPC if there are no records yet, and return whether it was added (defaults.c). */
bool inventory_add_default_vpc(struct inventory *inventory);
/* Call inventory_read_records() and inventory_add_default_vpc(). */
int inventory_read(struct inventory *inventory, struct txn *txn, const State__Settings *settings);
/* Add the default subnets of new zones, and remove those of zones that no longer exist, unless they
 * were modified or are in use. Scans every worker (defaults.c). */
int inventory_add_zones(struct inventory *inventory, struct txn *txn);

void inventory_fini(struct inventory *inventory);

static inline void inventory_fini_scoped(struct inventory *inventory)
{
    inventory_fini(inventory);
}

/* Return NULL if the resource does not exist or is a packed rule. */
Vpc__Resource *inventory_find(const struct inventory *inventory, const char *id);

/* Loop over the resources of a kind in order of id. The body may add and remove resources. */
#define inventory_each(name, inventory, kind)                                                      \
    for (size_t name##_at = 0, name##_once = 1; name##_once; name##_once = 0)                      \
        for (Vpc__Resource * (name) = NULL;                                                        \
             ((name) = inventory_next((inventory), (kind), (name), &name##_at));)
/* Return the resource after `last`, which was at index *at, or the first if `last` is NULL. Return
 * NULL at the end. */
Vpc__Resource *inventory_next(const struct inventory *inventory, enum kind kind,
                              const Vpc__Resource *last, size_t *at);

/* Return the first resource of a kind whose string member has this value, or NULL:
 * INVENTORY_WITH(i, KIND_GROUP, name, "web"). */
#define INVENTORY_WITH(inventory, kind, member, value)                                             \
    inventory_with((inventory), (kind), offsetof(Vpc__Resource, member), (value))
Vpc__Resource *inventory_with(const struct inventory *inventory, enum kind kind, size_t offset,
                              const char *value);

size_t inventory_count(const struct inventory *inventory, enum kind kind);

/* Add an empty resource with an unused id. Borrows both strings. */
Vpc__Resource *inventory_add(struct inventory *inventory, char *id, char *vpc_id);
/* Add a resource that is already in the arena. */
void inventory_put(struct inventory *inventory, Vpc__Resource *resource);
void inventory_remove(struct inventory *inventory, const Vpc__Resource *resource);

/* ---- arena allocation */

/* Allocate an empty message of this type. */
void *inventory_message(struct inventory *inventory, const ProtobufCMessageDescriptor *type);
/* Allocate an array for `count` pointers. */
void *inventory_list(struct inventory *inventory, size_t count);
/* Like message_copy_as(). */
void *inventory_copy_as(struct inventory *inventory, const ProtobufCMessageDescriptor *type,
                        const ProtobufCMessage *message);
char *inventory_text(struct inventory *inventory, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
char *inventory_arn(struct inventory *inventory, const char *id);

/* Cast away const, to store a constant string in a message. */
#define UNCONST(text) ((char *)(text))

/* Insert an item into a repeated pointer member, at an index or at the end. */
#define INSERT(inventory, message, member, at, item)                                               \
    ((message)->member =                                                                           \
         inventory_insert((inventory), (message)->member, &(message)->n_##member, (at), (item)))
#define APPEND(inventory, message, member, item)                                                   \
    INSERT(inventory, message, member, (message)->n_##member, item)
void *inventory_insert(struct inventory *inventory, const void *items, size_t *count, size_t at,
                       void *item);

/* Remove the item at an index from a repeated member. */
#define REMOVE(message, member, at)                                                                \
    memmove((message)->member + (at), (message)->member + (at) + 1,                                \
            (--(message)->n_##member - (at)) * sizeof(void *))

static inline bool same(const char *text, const char *other)
{
    return strcmp(text, other) == 0;
}

static inline bool is_given(const char *text)
{
    return text && *text;
}
