/*
 * Keeps a supervisor's memory small while it waits, because there are hundreds of them.
 *
 * Most pages of a program are only needed to load it. Read-only file-backed pages can be dropped,
 * and are reread from the page cache when used. Pages that the dynamic linker has written
 * (relocations) are read-only too, but have no file. They are copied to a memfd that all forked
 * supervisors share, as Android's zygote does for its apps. Data segments are copied there as well
 * and mapped privately, so a supervisor only holds the pages that it uses.
 */
#pragma once

#include <poll.h>
#include <stddef.h>

#include "server/base/scope.h"

struct footprint;

/* Copy those pages. Call in a single-threaded process before it forks. Libraries that are loaded
 * later are not covered. The caller frees the result. */
struct footprint *footprint_new(void);
void footprint_free(struct footprint *footprint);

/* Drop the pages that can be reread, then wait like poll(). Dropping costs about 50 microseconds,
 * and so does faulting them back in. */
int footprint_poll(const struct footprint *footprint, struct pollfd *fds, size_t count,
                   int timeout_ms);

SCOPED(struct footprint *, footprint_free);
