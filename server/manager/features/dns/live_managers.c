#include "server/manager/features/dns/live_managers.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"

struct live_managers {
    pthread_mutex_t lock;
    uint64_t self;
    struct member members[LIMIT_MANAGERS];
    size_t member_count;
    /* Ids, or 0. A manager may connect before it is known as a member. */
    uint64_t connected[2 * LIMIT_MANAGERS];
};

struct live_managers *live_managers_new(uint64_t self)
{
    struct live_managers *live = mem_new(struct live_managers);

    must_succeed(pthread_mutex_init(&live->lock, NULL));
    live->self = self;
    return live;
}

void live_managers_free(struct live_managers *live)
{
    if (live)
        pthread_mutex_destroy(&live->lock);
    free(live);
}

static uint64_t *find_connected(struct live_managers *live, uint64_t id)
{
    for (size_t i = 0; i < sizeof live->connected / sizeof *live->connected; i++)
        if (live->connected[i] == id)
            return &live->connected[i];
    return NULL;
}

void live_managers_set_members(struct live_managers *live, const struct member *members,
                               size_t count)
{
    pthread_mutex_lock(&live->lock);
    memcpy(live->members, members, count * sizeof *members);
    live->member_count = count;
    pthread_mutex_unlock(&live->lock);
}

void live_managers_set_connected(struct live_managers *live, uint64_t id, bool is_connected)
{
    uint64_t *slot;

    pthread_mutex_lock(&live->lock);
    slot = find_connected(live, id);
    if (!slot)
        slot = find_connected(live, 0);
    if (slot)
        *slot = is_connected ? id : 0;
    pthread_mutex_unlock(&live->lock);
}

bool live_managers_is_self(const struct live_managers *live, uint64_t id)
{
    return id == live->self;
}

size_t live_managers_members(struct live_managers *live, struct member out[LIMIT_MANAGERS])
{
    size_t count;

    if (!live)
        return 0;
    pthread_mutex_lock(&live->lock);
    count = live->member_count;
    memcpy(out, live->members, count * sizeof *out);
    pthread_mutex_unlock(&live->lock);
    return count;
}

size_t live_managers_read(struct live_managers *live, struct cidr out[LIMIT_MANAGERS])
{
    size_t count = 0;

    if (!live)
        return 0;
    pthread_mutex_lock(&live->lock);
    for (const struct member *member = live->members; member < live->members + live->member_count;
         member++)
        if (member->id == live->self || find_connected(live, member->id))
            count += cidr_of_address(member->host, &out[count]);
    pthread_mutex_unlock(&live->lock);
    return count;
}
