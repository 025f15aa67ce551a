/*
 * The sets and chains of a worker's packet filter, and the nft commands that turn one ruleset into
 * another. Does no I/O.
 *
 * A ruleset is two tables with the same name, of the families inet and bridge. A table exists while
 * it has a chain.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"
#include "server/base/bytes.h"

enum ruleset_family {
    FAMILY_INET,
    FAMILY_BRIDGE,
};

/* Return an empty ruleset. The caller frees the result. */
Supervise__Ruleset *ruleset_new(void);
void ruleset_free(Supervise__Ruleset *ruleset);
SCOPED(Supervise__Ruleset *, ruleset_free);

/* ---- building. Names are unique across both tables. All strings are copied. */

/* Return the set with this name, which points into `ruleset`, or NULL. */
Supervise__FilterSet *ruleset_set(const Supervise__Ruleset *ruleset, const char *name);
bool ruleset_has_chain(const Supervise__Ruleset *ruleset, const char *name);

/* `type` is in nft syntax, such as "type ipv4_addr"; a map's type contains a colon. The result
 * points into `ruleset`. */
Supervise__FilterSet *ruleset_add_set(Supervise__Ruleset *ruleset, enum ruleset_family family,
                                      const char *name, const char *type);

/* Use only one of these two functions per set. Adding a duplicate is allowed. */
void filter_set_add(Supervise__FilterSet *set, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void filter_set_add_address(Supervise__FilterSet *set, uint32_t address);

/* `hook` is like "forward priority 0", or "" for a chain that others jump to. Each rule ends with a
 * newline. */
void ruleset_add_chain(Supervise__Ruleset *ruleset, enum ruleset_family family, const char *name,
                       const char *hook, const char *rules);

/* Call after the last addition, and before any of the functions below. */
void ruleset_finish(Supervise__Ruleset *ruleset);

/* ---- reading */

const char *ruleset_family_name(enum ruleset_family family);
bool ruleset_has_table(const Supervise__Ruleset *ruleset, enum ruleset_family family);

/* Return the total number of a table's rules and elements. */
size_t ruleset_size(const Supervise__Ruleset *ruleset, enum ruleset_family family);

/* Append the commands that turn `before` into `after`; there are none if they are equal. If
 * `before` is NULL, the commands replace whatever the tables hold. */
void ruleset_write_change(const char *table, const Supervise__Ruleset *before,
                          const Supervise__Ruleset *after, struct buffer *out);

/* Like ruleset_write_change(), for one of the two tables. */
void ruleset_write_table_change(const char *name, enum ruleset_family family,
                                const Supervise__Ruleset *before, const Supervise__Ruleset *after,
                                struct buffer *out);
