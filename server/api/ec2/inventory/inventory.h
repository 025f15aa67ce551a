/*
 * All resources of the network, in memory. Resources refer to each other in many ways, and quotas
 * keep them few, so a request reads them all instead of keeping indexes.
 *
 * Only the rules of security groups are many. They stay packed, and are not among the items, until
 * somebody asks for their group (records.h).
 *
 * The default VPC is there without records until the first change, which writes it with the rest.
 * Each zone that has workers has a default subnet in it.
 *
 * Everything is in the inventory's arena. So messages may share texts and parts with each other and
 * with the request, nothing is freed by itself, and what leaves is copied.
 */
#pragma once

#include <string.h>

#include "proto/codec/arena.h"
#include "proto/state.pb-c.h"
#include "proto/vpc.pb-c.h"
#include "server/api/ec2/inventory/kinds.h"
#include "server/api/state/zones.h"

/* Starts as zeros. */
struct inventory {
    struct arena arena;
    const State__Settings *settings;
    Vpc__Resource **items; /* By id. */
    size_t count;
    struct resource_record *records; /* What the table has, by id. */
    size_t record_count;
    bool is_damaged;    /* A record could not be unpacked. */
    struct zones zones; /* After inventory_add_zones(). */
};

/* Reads the records alone. Borrows settings (records.c). */
int inventory_read_records(struct inventory *inventory, struct txn *txn,
                           const State__Settings *settings);
/* Adds the default VPC if there are no records yet, and says whether it did (defaults.c). */
bool inventory_add_default_vpc(struct inventory *inventory);
/* Does both. */
int inventory_read(struct inventory *inventory, struct txn *txn, const State__Settings *settings);
/* Adds the default subnets of new zones, and removes those of zones that are gone unless somebody
 * has changed them or put a NAT gateway there. It looks at every worker (defaults.c). */
int inventory_add_zones(struct inventory *inventory, struct txn *txn);

void inventory_fini(struct inventory *inventory);

static inline void inventory_fini_scoped(struct inventory *inventory)
{
    inventory_fini(inventory);
}

/* NULL: there is none, or it is a packed rule. */
Vpc__Resource *inventory_find(const struct inventory *inventory, const char *id);

/* A loop over the resources of a kind by their ids, in which they may be added and removed. */
#define inventory_each(name, inventory, kind)                                                      \
    for (size_t name##_at = 0, name##_once = 1; name##_once; name##_once = 0)                      \
        for (Vpc__Resource * (name) = NULL;                                                        \
             ((name) = inventory_next((inventory), (kind), (name), &name##_at));)
/* Its step: the one behind `last`, which was at *at; with NULL the first. NULL at the end. */
Vpc__Resource *inventory_next(const struct inventory *inventory, enum kind kind,
                              const Vpc__Resource *last, size_t *at);

/* The first of a kind whose text member has this value, or NULL: INVENTORY_WITH(i, KIND_GROUP,
 * name, "web"). */
#define INVENTORY_WITH(inventory, kind, member, value)                                             \
    inventory_with((inventory), (kind), offsetof(Vpc__Resource, member), (value))
Vpc__Resource *inventory_with(const struct inventory *inventory, enum kind kind, size_t offset,
                              const char *value);

size_t inventory_count(const struct inventory *inventory, enum kind kind);

/* Adds an empty resource with an id that is not in use. Borrows both texts. */
Vpc__Resource *inventory_add(struct inventory *inventory, char *id, char *vpc_id);
/* Adds one that is in the arena. */
void inventory_put(struct inventory *inventory, Vpc__Resource *resource);
void inventory_remove(struct inventory *inventory, const Vpc__Resource *resource);

/* ---- memory of the arena */

/* An empty message of this type. */
void *inventory_message(struct inventory *inventory, const ProtobufCMessageDescriptor *type);
char *inventory_text(struct inventory *inventory, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
char *inventory_arn(struct inventory *inventory, const char *id);

/* A constant text as a member of a message, whose texts are not const. */
#define WORD(text) ((char *)(text))

/* Put an item into a repeated member of pointers: at a position, or last. */
#define INSERT(inventory, message, member, at, item)                                               \
    ((message)->member =                                                                           \
         inventory_insert((inventory), (message)->member, &(message)->n_##member, (at), (item)))
#define APPEND(inventory, message, member, item)                                                   \
    INSERT(inventory, message, member, (message)->n_##member, item)
void *inventory_insert(struct inventory *inventory, const void *items, size_t *count, size_t at,
                       void *item);

/* Take the item at a position out of a repeated member. */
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
