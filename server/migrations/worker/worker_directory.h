/*
 * Brings what an earlier release's worker has left into today's form, so that no reader needs to
 * know another one.
 *
 * Each step finds its own work and only adds to the files. So it may be interrupted and repeated,
 * and the previous release can still use the directory.
 */
#pragma once

/* Call once the worker holds the directory, and before it adopts its tasks. Blocks. */
int worker_directory_upgrade(const char *dir);
