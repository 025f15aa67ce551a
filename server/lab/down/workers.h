/*
 * Removes what a lab's workers and tasks have created on this machine outside the lab's directory:
 * cgroups, network namespaces, bridges, routes, rules, user ID ranges, private files and mounts.
 *
 * Agents and supervisors remove all of this when they exit cleanly. This module cleans up after
 * those that did not.
 */
#pragma once

/* Call each(context, path) for the directory of every task of the lab. */
void workers_each_task(const char *dir, void (*each)(void *context, const char *path),
                       void *context);

/* Remove all of it. No process of the lab may be running. Failures are logged. The directory may no
 * longer exist. */
void workers_clear(const char *dir);
