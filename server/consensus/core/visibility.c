#include "server/consensus/core/visibility.h"

#include <errno.h>

#include "server/base/err.h"
#include "server/consensus/core/call_wait.h"

enum { LEADER_TIMEOUT_MS = 1000 };

int read_catch_up(const struct core_handle *handle)
{
    return call_wait(handle, (struct call){.local = true}) ? 0 : err_new(-EAGAIN);
}

int read_latest(const struct core_handle *handle, struct env *env, struct txn **out)
{
    int r = read_catch_up(handle);

    return err_up(r < 0 ? r : env_read(env, out));
}

int read_linearizable(const struct core_handle *handle, struct env *env, struct txn **out)
{
    if (!call_wait(handle, (struct call){.timeout_ms = LEADER_TIMEOUT_MS}))
        return err_new(-EAGAIN);
    return err_up(env_read(env, out));
}
