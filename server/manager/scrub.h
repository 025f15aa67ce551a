/*
 * Reads all stored data in the background, a few seconds after the manager starts and then every
 * few hours. A corrupt record is detected whenever it is read, but LMDB's pages have no checksums,
 * so a record that can no longer be found is detected only here (docs/dev/decisions/0029).
 */
#pragma once

#include <uv.h>

#include "storage/env/env.h"

struct scrub;

/* If corruption is found, `on_corruption` is called on the loop's thread with a borrowed message.
 * Borrows `env` until scrub_close(). The caller closes *out. */
void scrub_open(uv_loop_t *loop, struct env *env,
                void (*on_corruption)(void *context, const char *problem), void *context,
                struct scrub **out);
/* Stop and free the scrub; the loop must keep running until it has finished. Accepts NULL. */
void scrub_close(struct scrub *scrub);
