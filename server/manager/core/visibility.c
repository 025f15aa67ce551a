#include "server/manager/core/visibility.h"

#include <errno.h>
#include <semaphore.h>

#include "proto/base/err.h"
#include "proto/base/must.h"

enum { LEADER_TIMEOUT_MS = 1000 };

struct waiter {
    struct call call;
    sem_t done;
};

static void wake_waiter(struct call *call)
{
    sem_post(&list_entry(call, struct waiter, call)->done);
}

/* The wait needs no limit of its own: the core ends every call by its deadline, or when it stops.
 */
static int await_read(const struct core_door *door, struct call read)
{
    struct waiter waiter = {.call = read};

    waiter.call.done = wake_waiter;
    must_succeed(sem_init(&waiter.done, 0, 0));
    door->submit(door->core, &waiter.call);
    while (sem_wait(&waiter.done) < 0)
        must(errno == EINTR);
    sem_destroy(&waiter.done);
    return waiter.call.outcome == CALL_DONE ? 0 : err_new(-EAGAIN);
}

int read_catch_up(const struct core_door *door)
{
    return err_up(await_read(door, (struct call){.local = true}));
}

int read_latest(const struct core_door *door, struct env *env, struct txn **out)
{
    int r = read_catch_up(door);

    return err_up(r < 0 ? r : env_read(env, out));
}

int read_linearizable(const struct core_door *door, struct env *env, struct txn **out)
{
    int r = await_read(door, (struct call){.timeout_ms = LEADER_TIMEOUT_MS});

    return err_up(r < 0 ? r : env_read(env, out));
}
