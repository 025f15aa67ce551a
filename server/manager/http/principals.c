#include "server/manager/http/principals.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum { SLOTS = 512 }; /* If names collide, the latest caller gets the slot. */

struct principals {
    pthread_mutex_t lock;
    struct principal *slots[SLOTS];
};

struct principals *principals_new(void)
{
    struct principals *principals = mem_new(struct principals);

    must_succeed(pthread_mutex_init(&principals->lock, NULL));
    return principals;
}

void principals_free(struct principals *principals)
{
    if (!principals)
        return;
    for (size_t i = 0; i < SLOTS; i++)
        principal_free(principals->slots[i]);
    pthread_mutex_destroy(&principals->lock);
    free(principals);
}

static struct principal **slot_of(struct principals *principals, State__IdentityKind kind,
                                  const char *name)
{
    return &principals->slots[fnv_text_nocase(FNV_BASIS ^ (uint64_t)kind, name) % SLOTS];
}

static bool is_named(const struct principal *principal, State__IdentityKind kind, const char *name)
{
    return principal->record->kind == kind && strcasecmp(principal->record->name, name) == 0;
}

struct principal *principals_find(struct principals *principals, State__IdentityKind kind,
                                  const char *name)
{
    struct principal *found;

    pthread_mutex_lock(&principals->lock);
    found = *slot_of(principals, kind, name);
    found = found && is_named(found, kind, name) ? principal_ref(found) : NULL;
    pthread_mutex_unlock(&principals->lock);
    return found;
}

void principals_put(struct principals *principals, struct principal *principal)
{
    struct principal **slot, *previous;

    pthread_mutex_lock(&principals->lock);
    slot = slot_of(principals, principal->record->kind, principal->record->name);
    previous = *slot;
    *slot = principal_ref(principal);
    pthread_mutex_unlock(&principals->lock);
    principal_free(previous);
}
