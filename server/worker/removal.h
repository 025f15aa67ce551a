/*
 * The directory of a worker that was removed from its cluster. Its volumes, images and logs stay.
 *
 * The file DIR/removed keeps a worker that still has a token from joining again as a new one.
 */
#pragma once

#include <stdbool.h>

/* The exit code of a removed worker, after which systemd does not restart it. */
enum { EXIT_REMOVED = 78 };

bool removal_is_marked(const char *dir);

/* Mark the directory, and erase the tasks' secrets, the certificates' keys and the worker's
 * database with its own key. Failures are logged, and another call tries again. The worker must be
 * closed, and its tasks must have stopped. */
void removal_erase(const char *dir);
