/*
 * `cais volumes remove`: asks for confirmation, orders the deletion, and waits for it.
 */
#pragma once

#include "server/cli/volumes/volume_calls.h"

/* `worker` may be NULL if the volume has one copy. Without `is_confirmed` this needs a terminal.
 * Return the exit code. */
int volume_remove(const struct volume_ref *volume, const char *worker, bool is_confirmed);
