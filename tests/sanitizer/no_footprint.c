/*
 * Replaces footprint.h in the sanitized cais. There it would copy the sanitizers' tables for each
 * worker, and make each supervisor search all of them for leaks (leak_check.c). The unit tests and
 * the release build use the real one.
 */
#include "server/worker/supervisor/footprint.h"

struct footprint *footprint_new(void)
{
    return NULL;
}

void footprint_free(struct footprint *footprint)
{
    (void)footprint;
}

int footprint_poll(const struct footprint *footprint, struct pollfd *fds, size_t count,
                   int timeout_ms)
{
    (void)footprint;
    return poll(fds, count, timeout_ms);
}
