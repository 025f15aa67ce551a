#include "proto/codec/type_cache.h"

#include <stdint.h>
#include <stdlib.h>

#include "server/base/mem.h"

struct type_entry {
    const ProtobufCMessageDescriptor *type;
    void *value;
};

/* Descriptors are static, and at least 16 bytes apart. */
static size_t first_slot(const ProtobufCMessageDescriptor *type)
{
    uint64_t hash = (uint64_t)(uintptr_t)type * UINT64_C(0x9e3779b97f4a7c15);

    return (size_t)(hash >> 32) % TYPE_CACHE_SLOTS;
}

/* Fill an empty slot, unless another thread gets there first. Returns the slot's entry. */
static struct type_entry *add(_Atomic(struct type_entry *) *slot,
                              const ProtobufCMessageDescriptor *type,
                              void *(*make)(const ProtobufCMessageDescriptor *type))
{
    struct type_entry *fresh = mem_new(struct type_entry), *existing = NULL;

    fresh->type = type;
    fresh->value = make(type);
    if (atomic_compare_exchange_strong(slot, &existing, fresh))
        return fresh;
    free(fresh->value);
    free(fresh);
    return existing;
}

const void *type_cache_get(struct type_cache *cache, const ProtobufCMessageDescriptor *type,
                           void *(*make)(const ProtobufCMessageDescriptor *type))
{
    for (size_t at = first_slot(type);; at = (at + 1) % TYPE_CACHE_SLOTS) {
        struct type_entry *entry = atomic_load_explicit(&cache->slots[at], memory_order_acquire);

        if (!entry)
            entry = add(&cache->slots[at], type, make);
        if (entry->type == type)
            return entry->value;
    }
}
