/*
 * The files in DIR/filter (filter.h).
 */
#pragma once

#include "proto/network.pb-c.h"
#include "proto/supervise.pb-c.h"
#include "server/worker/network/network_record.h"

/* Return the path of a file there, or of the directory itself for "". The caller frees the
 * result. */
char *filter_path(const char *dir, const char *name);

/* Return the name of the worker's tables. The caller frees the result. */
char *filter_table_name(const char *dir);

/* The caller frees *out. Return -ENOENT if the worker does not filter. */
int filter_read_worker(const char *dir, Network__Peer **out);

/* Read the networks of the tasks in host mode. Call records_free() on *out even after a failure. */
int filter_read_hosts(const char *dir, struct records *out);

/* Return the rules that the kernel has, or NULL if they are unknown. The caller frees the
 * result. */
Supervise__Ruleset *filter_read_applied(const char *dir);

/* Call filter_invalidate_applied() before changing the kernel's rules, and filter_write_applied()
 * afterwards. */
int filter_invalidate_applied(const char *dir);
void filter_write_applied(const char *dir, const Supervise__Ruleset *ruleset);
