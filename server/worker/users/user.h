/*
 * Finds the user that a plain process runs as.
 */
#pragma once

#include "proto/supervise.pb-c.h"

/* Look up "user" or "uid", optionally with ":group" or ":gid", on this host. Returns NULL with *out
 * set, or an error message. The caller frees either. */
char *user_find(const char *text, Supervise__User **out);
