#include "server/system/heap.h"

#include <mimalloc.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdlib.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/clock.h"

#pragma weak mi_collect
#pragma weak mi_register_deferred_free

enum { COLLECT_MS = 5000 };

static void *allocate(size_t size)
{
    return mem_resize(NULL, size, 1);
}

static void *resize(void *old, size_t size)
{
    return mem_resize(old, size, 1);
}

/* OpenSSL may request 0 bytes, and then expects NULL. */
static void *crypto_allocate(size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return size > 0 ? allocate(size) : NULL;
}

static void *crypto_resize(void *old, size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    if (size > 0)
        return resize(old, size);
    free(old);
    return NULL;
}

static void crypto_release(void *memory, const char *file, int line)
{
    (void)file;
    (void)line;
    free(memory);
}

void heap_abort_on_oom(void)
{
    must_succeed(uv_replace_allocator(allocate, resize, mem_zeroed, free));
    must_do(CRYPTO_set_mem_functions(crypto_allocate, crypto_resize, crypto_release) == 1);
}

/* mimalloc calls this whenever an allocation takes its slow path, and never recursively. */
static void collect_if_due(bool force, unsigned long long heartbeat, void *context)
{
    static _Thread_local uint64_t collected_ms;
    const uint64_t now_ms = clock_read_ms(CLOCK_MONOTONIC_COARSE);

    (void)force;
    (void)heartbeat;
    (void)context;
    if (now_ms - collected_ms < COLLECT_MS)
        return;
    collected_ms = now_ms;
    mi_collect(false);
}

/* A collection waits for other threads that are freeing memory, and a forked child has none. */
static void stop_collecting(void)
{
    mi_register_deferred_free(NULL, NULL);
}

void heap_release_empty_pages(void)
{
    if (!mi_register_deferred_free)
        return;
    mi_register_deferred_free(collect_if_due, NULL);
    must_do(pthread_atfork(NULL, NULL, stop_collecting) == 0);
}
