/*
 * A thread-safe cache of data computed once per message type, such as the JSON names of its fields.
 * Entries never change and live until the process exits.
 *
 *     static struct type_cache names;
 *
 *     const struct names *known = type_cache_get(&names, type, names_make);
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdatomic.h>

enum { TYPE_CACHE_SLOTS = 4096 }; /* Over half stay free: the schema has about 1,500 types. */

struct type_cache {
    _Atomic(struct type_entry *) slots[TYPE_CACHE_SLOTS];
};

/* Return the cached value for a type, calling make() to create it on the heap if needed. Several
 * threads may call this at once, and all get the same value. */
const void *type_cache_get(struct type_cache *cache, const ProtobufCMessageDescriptor *type,
                           void *(*make)(const ProtobufCMessageDescriptor *type));
