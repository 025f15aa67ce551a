/*
 * What a manager does once the cluster has removed it: it erases its state and its keys. Its
 * backups, audit trail and stored images stay, because they may be the only copies.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The exit code of a manager that has erased its state, after which systemd does not restart it. */
enum { MANAGER_EXIT_REMOVED = 78 };

/* Call after closing the storage. Failures are logged. */
void manager_removal_erase(const char *dir, uint64_t id);

/* If the directory is a removed manager's, finish erasing it, log that, and return true. Without
 * its state, --bootstrap or --join would otherwise create a new manager there. */
bool manager_removal_resume(const char *dir);
