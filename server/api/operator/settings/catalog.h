/*
 * The flags of `cais manager` that are settings of the whole cluster (docs/reference/settings.md).
 * Their types, bounds and help are in the manager's table of flags.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

enum setting_kind {
    SETTING_LIVE,    /* A running manager applies it. */
    SETTING_RESTART, /* A manager reads it when it starts. */
    /* Only compared between managers. Nothing but a machine's own flag may turn off signatures
     * there, or name a program to run. */
    SETTING_FLAG_ONLY,
};

struct setting {
    const char *name;
    const char *default_value; /* NULL for none. */
    enum setting_kind kind;
    /* It belongs to the group of the row above. A manager uses all of a group or none of it. */
    bool is_part;
    bool is_server; /* It lets managers connect to other servers. */
    bool is_path;   /* It names a file, which each machine may have in another place. */
};

extern const struct setting setting_catalog[];
extern const size_t setting_count; /* At most LIMIT_SETTINGS. */

/* Return the row with this name, or NULL. Accepts NULL. */
const struct setting *setting_named(const char *name);

/* Compare two values, each of which may be NULL. */
bool setting_values_equal(const char *a, const char *b);
