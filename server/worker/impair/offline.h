/*
 * An offline worker cannot reach any registry, which is how a lab rehearses a registry outage. The
 * marker is the file DIR/offline. While it exists skopeo runs without a network, so its errors, the
 * retries and the use of stored images are those of a real outage.
 */
#pragma once

#include <stdbool.h>

/* `dir` is the worker's directory. Return -ENOENT if it does not exist. */
int offline_set(const char *dir, bool is_offline);
bool offline_is_set(const char *dir);

/* Remove the markers of all workers whose directories are in `dir`. */
void offline_clear_below(const char *dir);
