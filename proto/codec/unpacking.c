#include "proto/codec/unpacking.h"

#include <stdlib.h>

#include "server/base/mem.h"

static void *unpack_alloc(void *context, size_t size)
{
    (void)context;
    return mem_resize(NULL, size, 1);
}

static void unpack_free(void *context, void *memory)
{
    (void)context;
    free(memory);
}

ProtobufCAllocator unpacking = {.alloc = unpack_alloc, .free = unpack_free};
