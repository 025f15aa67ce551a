#include "server/consensus/core/call_wait.h"

#include <errno.h>
#include <semaphore.h>

#include "server/base/must.h"

struct waiter {
    struct call call;
    sem_t done;
};

static void wake_waiter(struct call *call)
{
    sem_post(&list_entry(call, struct waiter, call)->done);
}

bool call_wait(const struct core_handle *handle, struct call call)
{
    struct waiter waiter = {.call = call};
    bool is_refused;

    waiter.call.done = wake_waiter;
    must_succeed(sem_init(&waiter.done, 0, 0));
    handle->submit(handle->core, &waiter.call);
    while (sem_wait(&waiter.done) < 0)
        must(errno == EINTR);
    sem_destroy(&waiter.done);
    is_refused = waiter.call.result && waiter.call.result->problem;
    command__command_result__free_unpacked(waiter.call.result, NULL);
    return waiter.call.outcome == CALL_DONE && !is_refused;
}
