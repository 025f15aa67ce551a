/*
 * Removes what faults leave behind if the lab daemon is killed: mounts, devices, cgroups, rules and
 * helper processes.
 *
 * Each of these is named after the lab's directory, or recorded there before it is created, so that
 * it can be found without the daemon.
 */
#pragma once

/* Remove all of it, and kill every process of the lab except the caller. The caller must hold the
 * directory's lock, unless the directory is gone. Idempotent, and safe when there is nothing to
 * remove. Blocks. */
void leftovers_clear(const char *dir);
